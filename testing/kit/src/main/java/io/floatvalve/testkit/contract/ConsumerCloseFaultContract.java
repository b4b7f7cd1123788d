package io.floatvalve.testkit.contract;

import static io.floatvalve.testkit.contract.Waits.GRACE;
import static io.floatvalve.testkit.contract.Waits.awaitOpen;
import static io.floatvalve.testkit.contract.Waits.timeOf;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.MessageConsumer;
import io.floatvalve.testkit.FaultProxy.Cut;
import io.floatvalve.testkit.FaultProxy.Direction;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A consumer stops in time while the network fails. */
interface ConsumerCloseFaultContract {
  Duration CLOSE_TIMEOUT = Duration.ofSeconds(2);

  /** Publishes 40 messages, and starts a consumer. Its four handlers wait for the latch. */
  private static MessageConsumer blockedConsumer(
      Fixture fixture, HandlerRecorder handlers, CountDownLatch release) throws Exception {
    fixture.consumerCloseTimeout(CLOSE_TIMEOUT);
    fixture.publish("m", 40);
    MessageConsumer blocked =
        fixture.consumer().concurrency(4).start(handlers.record(delivery -> awaitOpen(release)));
    fixture.waitUntil(() -> handlers.running() == 4);
    return blocked;
  }

  @ParameterizedTest
  @EnumSource(Direction.class)
  default void close_returnsInTime_whileTheNetworkStalls(Direction direction, Fixture fixture)
      throws Exception {
    HandlerRecorder handlers = new HandlerRecorder();
    CountDownLatch release = fixture.latch();
    MessageConsumer consumer = blockedConsumer(fixture, handlers, release);
    fixture.proxy.stall(direction);

    Duration took = timeOf(consumer::close);

    assertThat(took).isLessThan(CLOSE_TIMEOUT.plus(GRACE));
    fixture.assertNoneOpen("consumer");
    release.countDown();
    fixture.waitUntil(() -> handlers.returned() == 4);
    fixture.proxy.unstall();
    HandlerRecorder again = new HandlerRecorder();
    fixture.consumer().start(again.record(delivery -> {}));
    fixture.waitUntil(() -> again.distinctMessages() == 40);
    fixture.awaitAllSettled();
  }

  @Test
  default void close_returnsInTime_withoutAConnection(Fixture fixture) throws Exception {
    HandlerRecorder handlers = new HandlerRecorder();
    CountDownLatch release = fixture.latch();
    blockedConsumer(fixture, handlers, release);
    fixture.proxy.refuse();
    fixture.proxy.cut(Cut.RESET);
    fixture.waitUntil(() -> fixture.consumerMetrics().disconnected());

    Duration took = timeOf(() -> fixture.messaging().close(CLOSE_TIMEOUT));
    release.countDown();

    assertThat(took).isLessThan(CLOSE_TIMEOUT.plus(GRACE));
    fixture.assertNoneOpen("consumer");
    fixture.awaitUnacknowledged(40);
  }

  @Test
  default void pause_returnsInTime_withoutAConnection(Fixture fixture) throws Exception {
    HandlerRecorder handlers = new HandlerRecorder();
    CountDownLatch release = fixture.latch();
    MessageConsumer consumer = blockedConsumer(fixture, handlers, release);
    fixture.proxy.refuse();
    fixture.proxy.cut(Cut.RESET);
    fixture.waitUntil(() -> fixture.consumerMetrics().disconnected());

    Duration took = timeOf(() -> consumer.pause(Duration.ofSeconds(2)));
    release.countDown();

    assertThat(took).isLessThan(Duration.ofSeconds(2).plus(GRACE));
    fixture.waitUntil(() -> handlers.returned() == 4);
    assertThat(handlers.started()).isEqualTo(4);
  }
}
