package io.floatvalve.pulsar.internal.permits;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class ChunkMemoryTest {
  @ParameterizedTest
  @CsvSource({"64m, 64", "65536K, 64", "67108864, 64", "1G, 1024", "8g, 8192", "0, 2048"})
  void available_isTheLastOption_orElseTheHeap(String size, long mebibytes) {
    List<String> options =
        List.of("-XX:MaxDirectMemorySize=1m", "-XX:MaxDirectMemorySize=" + size, "-Xss1m");

    assertThat(ChunkMemory.available(2L << 30, options)).isEqualTo(mebibytes << 20);
  }
}
