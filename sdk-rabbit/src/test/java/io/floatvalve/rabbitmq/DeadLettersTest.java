package io.floatvalve.rabbitmq;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.rabbitmq.client.AMQP.BasicProperties;
import io.floatvalve.Codec;
import io.floatvalve.DeadLetters;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@NeedsRabbit(ownProcess = true)
@Timeout(180)
final class DeadLettersTest {
  private final ConsumerFixture f;

  DeadLettersTest(RabbitNode node) {
    f = new ConsumerFixture(node);
  }

  @AfterEach
  void close() {
    f.close();
  }

  private static List<String> numbers(int count) {
    return IntStream.range(0, count).mapToObj(Integer::toString).toList();
  }

  private void awaitReady(String queue, long count) {
    await()
        .atMost(ConsumerFixture.TIMEOUT)
        .untilAsserted(() -> assertThat(f.ready(queue)).isEqualTo(count));
  }

  @Test
  void listingAndSkipping_useNoDeliveries() throws Exception {
    String queue = ConsumerFixture.newName("limited");
    f.node.ctl("set_policy", queue, "^" + queue + "$", "{\"delivery-limit\":3}");
    f.declare(queue, "quorum", Map.of());
    f.publish(queue, 0, 30);
    DeadLetters dead = f.messaging.deadLetters(queue);

    for (int i = 0; i < 5; i++) {
      assertThat(dead.limit(2).forEach(each -> {})).isEqualTo(2);
      assertThat(dead.filter(each -> false).replay()).isZero();
      assertThatThrownBy(
              () ->
                  dead.forEach(
                      each -> {
                        throw new IllegalStateException("action");
                      }))
          .hasMessage("action");
    }

    assertThat(f.broker.stored(queue)).isEqualTo(numbers(30));
  }

  @Test
  void fullQueue_isListedWithoutLoss() throws Exception {
    String queue =
        f.queue(
            "quorum",
            Map.of("x-max-length", 29, "x-overflow", "reject-publish", "x-delivery-limit", 1));
    f.publish(queue, 0, 30); // a quorum queue accepts one more than its limit

    for (int i = 0; i < 3; i++) {
      assertThat(f.messaging.deadLetters(queue).forEach(each -> {})).isEqualTo(30);
    }

    assertThat(f.broker.stored(queue)).isEqualTo(numbers(30));
  }

  @Test
  void messageWithPriority_isListedOnce() throws Exception {
    String queue = f.queue("quorum");
    f.publish(queue, new BasicProperties.Builder().priority(9).build(), "0".getBytes(UTF_8));
    f.publish(queue, 1, 40);
    List<String> listed = new ArrayList<>();

    f.messaging
        .deadLetters(queue)
        .forEach(each -> listed.add(ConsumerFixture.text(each.message().payload())));

    assertThat(listed).containsExactlyInAnyOrderElementsOf(numbers(40));
    awaitReady(queue, 40);
  }

  @ParameterizedTest
  @ValueSource(strings = {"classic", "quorum"})
  void refusedReplay_keepsTheDeadLetters(String type) throws Exception {
    String queue = f.queue(type);
    f.publish(queue, 0, 3);
    String full = f.queue("classic", Map.of("x-max-length", 0, "x-overflow", "reject-publish"));

    Map.of(
            full,
            "may be full",
            queue + "-missing",
            "does not exist",
            f.queue("stream"),
            "is a stream",
            queue,
            "another queue",
            "x".repeat(256),
            "255")
        .forEach(
            (origin, cause) ->
                assertThatThrownBy(f.messaging.deadLetters(queue).defaultOrigin(origin)::replay)
                    .hasMessageContainingAll("not 3 more", cause));

    assertThat(f.broker.stored(queue)).isEqualTo(numbers(3));
  }

  @Test
  void letterOfTheBroker_returnsOnlyToItsQueue() throws Exception {
    String dead = f.queue("quorum");
    String origin =
        f.queue("classic", Map.of("x-dead-letter-exchange", "", "x-dead-letter-routing-key", dead));
    String other = f.queue("classic");
    String key = ConsumerFixture.newName("key");
    f.messaging.bind(origin, "amq.direct", key);
    f.messaging.bind(other, "amq.direct", key);
    f.messaging
        .exchangePublisher("amq.direct", key, Codec.text())
        .open()
        .publish("a", message -> message.header("n", 7L).messageId("id"));
    f.broker.withChannel(
        channel -> {
          channel.basicReject(
              channel.basicGet(origin, false).getEnvelope().getDeliveryTag(), false);
          return channel.messageCount(origin);
        });
    awaitReady(dead, 1);
    DeadLetters rejected =
        f.messaging.deadLetters(dead).filter(each -> each.reason().equals("rejected"));

    assertThat(rejected.forEach(each -> {})).isEqualTo(1);
    assertThat(rejected.replay()).isEqualTo(1);

    try (var consumer = f.messaging.consumer(origin).pull()) {
      var message = ConsumerFixture.next(consumer).message();
      assertThat(message.routingKey()).isEqualTo(key);
      assertThat(message.messageId()).isEqualTo("id");
      assertThat(message.headers()).isEqualTo(Map.of("n", 7L));
    }
    assertThat(f.broker.stored(other)).containsExactly("a");
    assertThat(f.broker.stored(dead)).isEmpty();
  }
}
