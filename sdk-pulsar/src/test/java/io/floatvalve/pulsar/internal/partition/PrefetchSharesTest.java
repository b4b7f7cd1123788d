package io.floatvalve.pulsar.internal.partition;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.Collections;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class PrefetchSharesTest {
  @Test
  void permitsFromAHigherPrefetch_holdNoBusyPartitionBack() {
    var loads =
        new ArrayList<>(Collections.nCopies(15, new PrefetchShares.Load(16, true, false, 0, 0)));
    loads.add(new PrefetchShares.Load(2, true, true, 100, 10));

    var shares = new PrefetchShares(loads, 32, 256, false, 4_000, 8 << 20);

    assertThat(shares.of(15)).isEqualTo(32);
    assertThat(shares.toReclaim()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"4, 250", "32, 456"})
  void burstsOfSmallMessages_leaveOnlyAFewPermitsBehind(long mebibytes, int ceiling) {
    var loads =
        new ArrayList<>(Collections.nCopies(200, new PrefetchShares.Load(1, true, false, 0, 0)));

    for (int busy = 0; busy < 10; busy++) {
      loads.set(busy, new PrefetchShares.Load(1, true, true, 100, 10));
      int share = new PrefetchShares(loads, 200, 200, false, 4_000, mebibytes << 20).of(busy);
      loads.set(busy, new PrefetchShares.Load(share, true, false, 0, 0));
    }

    assertThat(loads.stream().mapToInt(each -> each.size() - 1).sum()).isEqualTo(ceiling);
  }
}
