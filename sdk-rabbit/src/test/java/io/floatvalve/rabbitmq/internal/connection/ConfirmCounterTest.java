package io.floatvalve.rabbitmq.internal.connection;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.rabbitmq.internal.connection.CollectorGuard.ConfirmCounter;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

final class ConfirmCounterTest {
  private final ConfirmCounter counter = new ConfirmCounter();

  private List<Long> covered(long tag, boolean multiple) {
    List<Long> tags = new ArrayList<>();
    counter.forEachCovered(tag, multiple, tags::add);
    return tags;
  }

  @Test
  void multipleConfirm_leavesOutWhatWasAnsweredAlone() {
    assertThat(covered(3, false)).containsExactly(3L);
    assertThat(covered(6, false)).containsExactly(6L);
    assertThat(covered(1, false)).containsExactly(1L);
    assertThat(covered(5, true)).containsExactly(2L, 4L, 5L);
    assertThat(covered(8, true)).containsExactly(7L, 8L);
  }
}
