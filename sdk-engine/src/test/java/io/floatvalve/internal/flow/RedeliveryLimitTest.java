package io.floatvalve.internal.flow;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

final class RedeliveryLimitTest {
  private final RedeliveryLimit limit = new RedeliveryLimit();

  @Test
  void nothingIsPrefetched_untilTheLimitEnds() {
    limit.start(16);
    assertThat(limit.unacknowledged(0)).isEqualTo(16);

    limit.end();
    assertThat(limit.unacknowledged(0)).isEqualTo(Integer.MAX_VALUE);
  }

  @Test
  void failedMessages_doNotBlockTheHandlers() {
    limit.start(16);

    assertThat(limit.unacknowledged(20)).isEqualTo(36);
  }

  @Test
  void applicationThatPollsWhileItHoldsMessages_getsAnother() {
    limit.start(1);
    limit.wantsMoreThan(5);

    assertThat(limit.unacknowledged(0)).isEqualTo(6);
  }
}
