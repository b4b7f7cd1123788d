package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.PullConsumer;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import io.floatvalve.testkit.Readings;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** A failed message leaves its queue only if its retry or dead letter is stored as safely. */
@NeedsRabbit
class RepublishSafetyTest {
  private static final int PERSISTENT = 2;

  private final ConsumerFixture fixture;
  private final String queue;
  private final String dead;

  RepublishSafetyTest(RabbitNode node) throws Exception {
    fixture = new ConsumerFixture(node);
    queue = fixture.queue("classic");
    dead = fixture.queue("classic");
  }

  @AfterEach
  void disconnect() {
    fixture.close();
  }

  @Test
  void retryAndDeadLetterOfAPersistentMessage_arePersistent() throws Exception {
    fixture.publish(queue, 0, 2);
    try (PullConsumer<byte[]> consumer =
        fixture
            .messaging
            .consumer(queue)
            .retryDelays(Duration.ofHours(1))
            .deadLetter(dead)
            .pull()) {
      ConsumerFixture.next(consumer).retry();
      ConsumerFixture.next(consumer).deadLetter("planned");
      eventually()
          .until(() -> Readings.count(fixture.messaging, "consumer.messages", "retried") == 1);
    }

    for (String each : List.of(queue + ".retry", dead)) {
      eventually().until(() -> fixture.ready(each) == 1);
      assertThat(fixture.receiveAll(each))
          .extracting(stored -> stored.getProps().getDeliveryMode())
          .containsExactly(PERSISTENT);
    }
  }

  @Test
  void deadLetterThatNoQueueReceives_waitsForABinding() throws Exception {
    fixture.publish(queue, 0, 3);
    fixture
        .messaging
        .consumer(queue)
        .deadLetterExchange("amq.direct", dead)
        .start(delivery -> delivery.deadLetter("planned"));
    eventually()
        .until(
            () -> fixture.events.stream().anyMatch(event -> event.toString().contains("NO_ROUTE")));

    fixture.messaging.withChannel(channel -> channel.queueBind(dead, "amq.direct", dead));

    eventually().until(() -> fixture.ready(dead) == 3);
  }
}
