package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.ConsumerFixture.next;
import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.rabbitmq.client.AMQP.BasicProperties;
import io.floatvalve.Codec;
import io.floatvalve.Delivery;
import io.floatvalve.testkit.CapturedLog;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Consumes delayed messages. A classic queue delivers them at once, in each version. */
@NeedsRabbit
final class DelayedDeliveryTest {
  private static final String DELIVERY_TIME = "x-opt-delivery-time";
  private static final Duration HOUR = Duration.ofHours(1);

  private final ConsumerFixture fixture = new ConsumerFixture(RabbitNode.shared());

  @AfterEach
  void close() throws Exception {
    fixture.close();
  }

  private void publishDueIn(String queue, Duration delay) throws Exception {
    Map<String, Object> headers =
        Map.of(DELIVERY_TIME, System.currentTimeMillis() + delay.toMillis(), "tenant", "eu");
    fixture.publish(queue, new BasicProperties.Builder().headers(headers).build(), new byte[1]);
  }

  private void assertStoredWithoutDeliveryTime(String queue) throws Exception {
    eventually().until(() -> fixture.ready(queue) == 1);
    assertThat(fixture.receiveAll(queue).get(0).getProps().getHeaders())
        .containsKey("tenant")
        .doesNotContainKey(DELIVERY_TIME);
  }

  private static long warnings(CapturedLog log, String queue) {
    String warning = "'" + queue + "' has delivered a delayed message before its time";
    return log.text().lines().filter(line -> line.contains(warning)).count();
  }

  @Test
  void consumer_warnsOnce_ofMessagesThatAreClearlyEarly() throws Exception {
    String queue = fixture.queue("classic");
    try (var log = CapturedLog.start();
        var consumer = fixture.messaging.consumer(queue).pull()) {
      publishDueIn(queue, Duration.ofSeconds(1));
      next(consumer).ack();
      assertThat(warnings(log, queue)).isZero();

      for (int i = 0; i < 2; i++) {
        publishDueIn(queue, HOUR);
        next(consumer).ack();
      }

      assertThat(warnings(log, queue)).isOne();
    }
  }

  @Test
  void retriesAndDeadLetters_loseTheDeliveryTime() throws Exception {
    String queue = fixture.queue("classic");
    String dead = fixture.queue("classic");
    publishDueIn(queue, HOUR);
    publishDueIn(queue, HOUR);

    try (var consumer =
        fixture.messaging.consumer(queue).retryDelays(HOUR).deadLetter(dead).pull()) {
      next(consumer).retry();
      next(consumer).deadLetter("invalid");
    }

    assertStoredWithoutDeliveryTime(queue + ".retry");
    assertStoredWithoutDeliveryTime(dead);
  }

  @Test
  void replayOfTheBrokersDeadLetter_losesTheDeliveryTime() throws Exception {
    String dead = fixture.queue("classic");
    String queue =
        fixture.queue(
            "classic", Map.of("x-dead-letter-exchange", "", "x-dead-letter-routing-key", dead));
    publishDueIn(queue, HOUR);
    fixture.broker.withChannel(
        channel -> {
          channel.basicReject(channel.basicGet(queue, false).getEnvelope().getDeliveryTag(), false);
          return true;
        });
    eventually().until(() -> fixture.ready(dead) == 1);

    assertThat(fixture.messaging.deadLetters(dead).replay()).isOne();

    assertStoredWithoutDeliveryTime(queue);
  }

  @Test
  @Tag("long") // the build server has no RabbitMQ 4.4
  void quorumQueue_holdsAMessageUntilItsTime() throws Exception {
    assumeTrue(fixture.node.isAtLeast("4.4"), "FLOATVALVE_RABBIT must name RabbitMQ 4.4 or later");
    String queue = fixture.queue("quorum");
    var publisher = fixture.messaging.publisher(queue, Codec.text()).open();
    long start = System.currentTimeMillis();

    publisher.publish("late", message -> message.deliverAfter(HOUR));
    publisher.publish("soon", message -> message.key("k").deliverAfter(Duration.ofSeconds(3)));
    publisher.publish("now");

    try (var consumer = fixture.messaging.consumer(queue).pull()) {
      assertThat(acknowledged(next(consumer))).isEqualTo("now");
      assertThat(acknowledged(next(consumer))).isEqualTo("soon");
      assertThat(System.currentTimeMillis() - start).isGreaterThanOrEqualTo(3_000);
      assertThat(consumer.poll(Duration.ofSeconds(1))).isNull();
    }
  }

  private static String acknowledged(Delivery<byte[]> delivery) {
    delivery.ack();
    return ConsumerFixture.text(delivery.value());
  }
}
