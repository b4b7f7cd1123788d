package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.testkit.AmqpTap;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A proxy changes RabbitMQ's words, so that it plays another broker, or a renamed build. */
@NeedsRabbit
final class OtherProductTest {
  private final RabbitNode node = RabbitNode.shared();
  private final FaultProxy proxy = node.openProxy();
  private final AmqpTap tap = AmqpTap.on(proxy);

  OtherProductTest() throws IOException {}

  @AfterEach
  void closeProxy() {
    proxy.close();
  }

  /** Keeps the length of the frames. */
  private void replace(String word, String replacement) {
    String padded = replacement + " ".repeat(word.length() - replacement.length());
    proxy.tap(
        (connection, direction, bytes) -> {
          if (direction == FaultProxy.Direction.FROM_BROKER) {
            String text = ISO_8859_1.decode(bytes.duplicate()).toString();
            bytes.put(text.replace(word, padded).getBytes(ISO_8859_1));
          }
        });
  }

  private ConsumerFixture serverNamed(String product) {
    replace("RabbitMQ", product);
    replace("Erlang", "");
    return new ConsumerFixture(node, ConsumerFixture.through(node, proxy));
  }

  private ConsumerFixture otherBroker() {
    replace("inequivalent", "");
    replace("x-expires", "");
    return serverNamed("LavinMQ");
  }

  private boolean wasAskedAboutAQueue() {
    return tap.methods("queue.declare").toString().contains("unknown");
  }

  /** The queues for failed messages exist, with other arguments than Floatvalve would choose. */
  @Test
  void otherBroker_getsNoQuestions_andStoresRetriesAndDeadLetters() throws Exception {
    try (var fixture = otherBroker()) {
      String queue = fixture.queue("classic");
      String dead = fixture.queue("classic");
      fixture.declare(queue + ".retry", "classic", Map.of());
      fixture.publish(queue, 0, 2);

      try (var consumer =
          fixture
              .messaging
              .consumer(queue)
              .retryDelays(Duration.ofHours(1))
              .deadLetter(dead)
              .pull()) {
        eventually().until(() -> fixture.consumers(queue + ".retry") > 0);
        ConsumerFixture.next(consumer).retry();
        ConsumerFixture.next(consumer).deadLetter("invalid");
        eventually().until(() -> fixture.ready(dead) == 1);
      }

      eventually().until(() -> fixture.ready(queue + ".retry") == 1);
      assertThat(fixture.messaging.deadLetters(dead).forEach(each -> {})).isOne();
      assertThat(fixture.messaging.deadLetters(dead).replay()).isOne();
      assertThat(fixture.broker.stored(queue)).containsExactly("1");
      assertThat(wasAskedAboutAQueue()).isFalse();
    }
  }

  @Test
  void otherBroker_getsAConstantPrefetch_alsoOnADeclaredQueue() throws Exception {
    try (var fixture = otherBroker()) {
      String queue = ConsumerFixture.newName("declared");
      fixture.messaging.declare(RabbitQueue.classic(queue));
      fixture.publish(queue, 0, 2_000);
      proxy.delay(FaultProxy.Direction.FROM_BROKER, Duration.ofMillis(50));
      var handled = new AtomicInteger();

      fixture
          .messaging
          .consumer(queue)
          .declareRetryQueues(false)
          .start(each -> handled.incrementAndGet());

      eventually().until(() -> handled.get() == 2_000);
      assertThat(tap.methods("basic.consume")).hasSize(1);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"AMQProxy", ""})
  void rabbitMqUnderAnotherName_isStillAsked(String product) throws Exception {
    try (var fixture = serverNamed(product)) {
      fixture.messaging.consumer(fixture.queue("quorum")).start(each -> {});

      eventually().until(this::wasAskedAboutAQueue);
    }
  }
}
