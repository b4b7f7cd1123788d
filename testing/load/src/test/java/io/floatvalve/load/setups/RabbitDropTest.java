package io.floatvalve.load.setups;

import static io.floatvalve.load.setups.Interruptions.Kind.RESTART;
import static io.floatvalve.load.setups.RabbitDeliveries.End.APPLICATION_CLOSED;
import static io.floatvalve.load.setups.RabbitDeliveries.End.CONSUMER_TIMEOUT;
import static io.floatvalve.load.setups.RabbitDeliveries.End.REQUEUED;
import static io.floatvalve.load.setups.RabbitSetup.RETRY;
import static io.floatvalve.load.setups.RabbitSetup.SOURCE;
import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

final class RabbitDropTest {
  private static final long NOW = Duration.ofMinutes(1).toNanos();
  private static final RabbitSetup LIMIT_1_AND_TTL =
      new RabbitSetup(
          true,
          false,
          RabbitSetup.Permissions.ALL,
          true,
          false,
          false,
          1,
          2_000,
          null,
          null,
          null,
          null);

  private final Interruptions interruptions = new Interruptions();

  @Test
  void expiryInTheSource_isNotExcusedAfterOurRequeue() {
    assertThat(excuse(SOURCE, "expired")).isNotNull();
    assertThat(excuse(SOURCE, "expired", REQUEUED)).isNull();
  }

  @Test
  void expiredRetry_isExcusedOnlyWithoutAConsumer() {
    interruptions.add(RESTART, 0, 1);
    assertThat(excuse(RETRY, "expired")).isNull();
    interruptions.add(RESTART, NOW - 1, NOW);
    assertThat(excuse(RETRY, "expired")).isNotNull();
  }

  @Test
  void restarts_excuseTheDeliveryLimitOnlyInTheSource() {
    interruptions.add(RESTART, 0, 1);
    interruptions.add(RESTART, 2, 3);
    assertThat(excuse(SOURCE, "delivery_limit", APPLICATION_CLOSED, APPLICATION_CLOSED))
        .isNotNull();
    assertThat(excuse(RETRY, "delivery_limit", APPLICATION_CLOSED, APPLICATION_CLOSED)).isNull();
  }

  @Test
  void repeatedConsumerTimeouts_areNotExcused() {
    assertThat(excuse(SOURCE, "delivery_limit", CONSUMER_TIMEOUT, CONSUMER_TIMEOUT)).isNull();
  }

  private @Nullable String excuse(String queue, String reason, RabbitDeliveries.End... ends) {
    return new RabbitDrop(0, queue, reason, NOW)
        .excuse(List.of(ends), LIMIT_1_AND_TTL, interruptions);
  }
}
