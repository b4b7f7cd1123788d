package io.floatvalve.testkit.contract;

import static io.floatvalve.testkit.contract.Waits.awaitOpen;
import static io.floatvalve.testkit.contract.Waits.eventually;
import static io.floatvalve.testkit.contract.Waits.inBackground;
import static io.floatvalve.testkit.contract.Waits.outcome;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.MessageConsumer;
import io.floatvalve.PullConsumer;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;

/** A consumer uses the whole of the times and amounts that the application allows. */
interface ConsumerLimitsContract {
  Duration FOREVER = Duration.ofMillis(Long.MAX_VALUE);

  @Test
  default void close_waitsForAHandlerThatNeedsMostOfTheTimeout(Fixture fixture) throws Exception {
    fixture.publish("m", 1);
    CountDownLatch closing = fixture.latch();
    fixture
        .consumer()
        .start(
            delivery -> {
              awaitOpen(closing);
              Thread.sleep(9_600);
            });
    fixture.waitUntil(() -> fixture.consumerMetrics().inHandlers() == 1);

    closing.countDown();
    assertThat(fixture.messaging().close(Duration.ofSeconds(12))).isTrue();

    fixture.awaitUnacknowledged(0);
  }

  @Test
  default void poll_waitsWithAnEndlessTimeout(Fixture fixture) throws Exception {
    PullConsumer<String> consumer = fixture.consumer().pull();

    var polled = inBackground(() -> Objects.requireNonNull(consumer.poll(FOREVER)));
    fixture.publish("m", 1);

    assertThat(outcome(polled).value()).isEqualTo("m-0");
  }

  @Test
  default void pause_waitsWithAnEndlessTimeout(Fixture fixture) throws Exception {
    fixture.publish("m", 1);
    CountDownLatch release = fixture.latch();
    MessageConsumer consumer = fixture.consumer().start(delivery -> awaitOpen(release));
    fixture.waitUntil(() -> fixture.consumerMetrics().inHandlers() == 1);

    var paused = inBackground(() -> consumer.pause(FOREVER));
    fixture.waitUntil(() -> fixture.messaging().explain().contains(": paused"));
    assertThat(paused).isNotDone();
    release.countDown();

    assertThat(outcome(paused)).isTrue();
  }

  @Test
  default void orderedConsumer_holdsItsWholePrefetch(Fixture fixture) throws Exception {
    fixture.publish("m", 40);
    CountDownLatch release = fixture.latch();

    MessageConsumer consumer =
        fixture.consumer().ordered().prefetch(16).start(delivery -> release.await());

    eventually(
        () ->
            assertThat(fixture.consumerMetrics())
                .returns(1, ConsumerMetrics::inHandlers)
                .returns(fixture.broker.refillsAtHalf() ? 14 : 15, ConsumerMetrics::waiting));
    release.countDown();
    fixture.awaitAcknowledged(40);
    fixture.closeAndAssertAllAcknowledged(consumer);
  }
}
