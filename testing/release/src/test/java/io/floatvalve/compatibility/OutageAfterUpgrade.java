package io.floatvalve.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.PullConsumer;
import java.time.Duration;
import java.time.Instant;
import java.util.List;

/**
 * A program that receives the retry which {@link OutageBeforeUpgrade} has left, and retries it once
 * more. Its consumer has no {@code backOffOn}. So the new retry has the header for outage failures
 * only if one version has written that header, and the other one has read it.
 */
public final class OutageAfterUpgrade {
  private OutageAfterUpgrade() {}

  /** The arguments are those of {@link BeforeUpgrade#main}. */
  public static void main(String[] args) throws Exception {
    AfterUpgrade after = AfterUpgrade.of(args);
    try (Orders orders = Orders.declare(after.storage(), after.uri(), after.source());
        PullConsumer<byte[]> consumer = orders.consume()) {
      AfterUpgrade.expectEachOnce(
          consumer,
          List.of(OutageBeforeUpgrade.ID),
          delivery -> {
            assertThat(Instant.now()).as("arrival").isAfter(after.due().minusSeconds(1));
            assertThat(delivery.attempt()).isOne();
            assertThat(delivery.message().headers())
                .containsOnlyKeys(Orders.message(OutageBeforeUpgrade.ID).headers().keySet());
            delivery.retryAfter(Duration.ofMinutes(10));
          });
      orders.awaitResults("retried", 1);
    }
  }
}
