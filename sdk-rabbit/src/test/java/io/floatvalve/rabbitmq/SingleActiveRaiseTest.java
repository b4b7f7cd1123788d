package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.ConsumerFixture.number;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.FaultProxy.Direction;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

/** A single active consumer that is not ordered raises its prefetch on a quorum queue. */
@NeedsRabbit(ownProcess = true)
class SingleActiveRaiseTest {
  private static final int MESSAGES = 4_000;

  @Test
  void connectionLostBeforeTheOldConsumerIsCancelled_doesNotStopTheQueue() throws Exception {
    try (var fixture = new ConsumerFixture(RabbitNode.sharedProcess());
        FaultProxy proxy = fixture.node.openProxy();
        RabbitMessaging instance = watch(ConsumerFixture.through(fixture.node, proxy).build())) {
      String queue = fixture.queue("quorum", Map.of("x-single-active-consumer", true));
      fixture.publish(queue, 0, MESSAGES);
      AtomicBoolean secondTagSubscribed = new AtomicBoolean();
      proxy.delay(Direction.FROM_BROKER, Duration.ofMillis(20));
      proxy.tap(
          (connection, direction, bytes) -> {
            if (direction == Direction.FROM_BROKER
                && ISO_8859_1.decode(bytes.duplicate()).toString().contains("-00000002")
                && !secondTagSubscribed.get()) {
              proxy.stall(Direction.TO_BROKER);
              secondTagSubscribed.set(true);
            }
          });
      Set<Integer> handled = ConcurrentHashMap.newKeySet();
      instance
          .consumer(queue)
          .declareRetryQueues(false)
          .start(delivery -> handled.add(number(delivery)));
      eventually().until(secondTagSubscribed::get);

      proxy.cut(FaultProxy.Cut.RESET);
      proxy.unstall();

      eventually().until(() -> handled.size() == MESSAGES);
    }
  }
}
