package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.RateLimit;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** How many messages a consumer takes ahead if its rate limit allows only 20 an hour. */
@NeedsRabbit
final class LowRateLimitTest {
  private static final int MESSAGES = 200;

  @ParameterizedTest
  @CsvSource({
    "classic, false, false",
    "classic, true, true",
    "quorum, false, false",
    "quorum, true, false",
    "quorum, true, true"
  })
  void consumer_holdsNoMoreThanItCanStartWithinTheConsumerTimeout(
      String type, boolean singleActive, boolean oneKey, RabbitNode node) throws Exception {
    try (var fixture = new ConsumerFixture(node)) {
      String queue = fixture.queue(type, Map.of("x-single-active-consumer", singleActive));
      fixture.publish(queue, 0, MESSAGES);
      var builder =
          fixture.messaging.consumer(queue).rateLimit(RateLimit.messages(20, Duration.ofHours(1)));
      AtomicInteger calls = new AtomicInteger();

      (oneKey
              ? builder.assumeSingleConsumer().orderedBy(message -> "key")
              : builder.concurrency(16))
          .start(
              delivery -> {
                calls.incrementAndGet();
                Thread.sleep(100); // free handlers look for another key meanwhile
              });

      eventually().until(() -> calls.get() == 1);
      eventually()
          .during(Duration.ofMillis(500))
          .untilAsserted(() -> assertThat(MESSAGES - fixture.ready(queue)).isBetween(2L, 9L));
    }
  }
}
