package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.PublishOutcome;
import io.floatvalve.RateLimit;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@NeedsRabbit
final class LateHandlerTest {
  @Test
  void secondClose_endsTheWaitOfTheFirstForAHandler() throws Exception {
    CountDownLatch started = new CountDownLatch(1);
    CountDownLatch end = new CountDownLatch(1);
    try (var fixture = new ConsumerFixture(RabbitNode.shared());
        var messaging = RabbitMessaging.create(fixture.node.uri())) {
      String source = fixture.queue("classic", Map.of());
      fixture.publish(source, 0, 1);
      messaging
          .consumer(source)
          .executor(call -> new Thread(call).start())
          .start(
              delivery -> {
                started.countDown();
                end.await();
              });
      started.await();
      Thread first = new Thread(() -> messaging.close(Duration.ofMinutes(10)));
      first.start();
      eventually().until(() -> first.getState() != Thread.State.RUNNABLE);

      assertThat(messaging.close(Duration.ofMillis(100))).isFalse();

      eventually().until(() -> !first.isAlive());
    } finally {
      end.countDown();
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void handlerThatMeetsAClosedPublisher_cannotAcknowledge(boolean twoClosers) throws Exception {
    try (var fixture = new ConsumerFixture(RabbitNode.shared());
        var messaging = RabbitMessaging.create(fixture.node.uri())) {
      String source = fixture.queue("classic", Map.of());
      String target = fixture.queue("classic", Map.of());
      fixture.publish(source, 0, 1);
      var results = messaging.publisher(target).open();
      var slow = messaging.publisher(target).rateLimit(RateLimit.messagesPerSecond(1)).open();
      CountDownLatch started = new CountDownLatch(1);
      messaging
          .consumer(source)
          .start(
              delivery -> {
                started.countDown();
                PublishOutcome outcome;
                do {
                  outcome = results.publishAsync(new byte[1]).join();
                } while (outcome instanceof PublishOutcome.Confirmed);
              });
      started.await();
      var backlog = Stream.generate(() -> slow.publishAsync(new byte[1])).limit(10).toList();
      Thread first = new Thread(twoClosers ? messaging::close : () -> {});
      first.start();
      eventually().until(() -> first.getState() != Thread.State.RUNNABLE);

      assertThat(messaging.close(Duration.ofMillis(100))).isFalse();

      assertThat(backlog).allMatch(each -> each.isDone());
      eventually().until(() -> fixture.ready(source) == 1);
      first.join();
    }
  }
}
