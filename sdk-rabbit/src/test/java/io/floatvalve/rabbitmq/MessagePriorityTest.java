package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.AMQP.BasicProperties;
import io.floatvalve.Codec;
import io.floatvalve.DeadLetter;
import io.floatvalve.DeadLetters;
import io.floatvalve.Delivery;
import io.floatvalve.PullConsumer;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import io.floatvalve.testkit.Readings;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Priority 0 differs from no priority, which a quorum queue of RabbitMQ 4.3 counts as 4. */
@NeedsRabbit
final class MessagePriorityTest {
  private final ConsumerFixture f;

  MessagePriorityTest(RabbitNode node) {
    f = new ConsumerFixture(node);
  }

  @AfterEach
  void close() {
    f.close();
  }

  private void awaitReady(String queue, long count) {
    eventually().untilAsserted(() -> assertThat(f.ready(queue)).isEqualTo(count));
  }

  private static int number(DeadLetter letter) {
    return Integer.parseInt(ConsumerFixture.text(letter.message().payload()));
  }

  /** Each payload is the priority of its message. */
  private String queueWithThreePriorities() throws Exception {
    String queue = f.queue("quorum");
    var publisher = f.messaging.publisher(queue, Codec.text()).open();
    publisher.publish("0", message -> message.priority(0));
    publisher.publish("null");
    publisher.publish("2", message -> message.priority(2));
    return queue;
  }

  private void assertThreePriorities(String queue) throws Exception {
    awaitReady(queue, 3);
    assertThat(f.receiveAll(queue))
        .map(each -> ConsumerFixture.text(each.getBody()) + "=" + each.getProps().getPriority())
        .containsExactlyInAnyOrder("0=0", "null=null", "2=2");
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 40})
  void deadLettersWithAndWithoutPriority_areAllListedAndReplayed(int without) throws Exception {
    String queue = f.queue("quorum", Map.of("x-delivery-limit", 0));
    String origin = f.queue("classic");
    for (int i = 0; i < 80; i++) {
      f.publish(
          queue,
          new BasicProperties.Builder().priority(i < without ? null : 0).build(),
          Integer.toString(i).getBytes(UTF_8));
    }
    DeadLetters dead = f.messaging.deadLetters(queue).anyQueue().defaultOrigin(origin);

    for (int i = 0; i < 3; i++) {
      List<Integer> listed = new ArrayList<>();
      dead.forEach(each -> listed.add(number(each)));
      assertThat(listed).isEqualTo(IntStream.range(0, 80).boxed().toList());
    }
    assertThat(dead.filter(each -> number(each) % 2 == 1).replay()).isEqualTo(40);

    awaitReady(origin, 40);
    awaitReady(queue, 40);
  }

  @Test
  void priority_isSentAsItWasSet() throws Exception {
    assertThreePriorities(queueWithThreePriorities());
  }

  @Test
  void forwardedMessage_keepsItsPriority() throws Exception {
    String target = f.queue("quorum");
    var publisher = f.messaging.publisher(target).open();

    f.messaging
        .consumer(queueWithThreePriorities())
        .start(delivery -> publisher.publish(delivery.message()));

    assertThreePriorities(target);
  }

  @Test
  void retryDeadLetterAndReplay_keepThePriority() throws Exception {
    String queue = queueWithThreePriorities();
    String dead = f.queue("quorum");
    var consumer =
        f.messaging
            .consumer(queue)
            .retryDelays(Duration.ofMillis(10))
            .maxAttempts(2)
            .deadLetter(dead)
            .start(delivery -> delivery.retry());
    awaitReady(dead, 3);
    consumer.close();

    assertThat(f.messaging.deadLetters(dead).replay()).isEqualTo(3);

    assertThreePriorities(queue);
  }

  @Test
  void dueRetries_rankAMessageWithoutPriorityAsTheQueueDoes() throws Exception {
    var consumer =
        f.messaging
            .consumer(queueWithThreePriorities(), Codec.text())
            .retryDelays(Duration.ofMillis(10))
            .pull();
    var first = List.of(next(consumer), next(consumer), next(consumer));
    boolean ranksHighest = first.get(0).value().equals("null");

    first.forEach(Delivery::retry);
    eventually().until(() -> Readings.metric(f.messaging, "consumer.waiting") == 3);

    assertThat(next(consumer).value()).isEqualTo(ranksHighest ? "null" : "2");
  }

  private static Delivery<String> next(PullConsumer<String> consumer) throws InterruptedException {
    return Objects.requireNonNull(consumer.poll(ConsumerFixture.TIMEOUT));
  }
}
