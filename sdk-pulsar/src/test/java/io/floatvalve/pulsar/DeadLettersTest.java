package io.floatvalve.pulsar;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.floatvalve.DeadLetters;
import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.PullConsumer;
import io.floatvalve.pulsar.internal.admin.SubscriptionKeeper;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@NeedsPulsar(ownProcess = true)
@Timeout(180)
final class DeadLettersTest {
  private final String topic = BrokerFixture.topic("replay");
  private final String dead = topic + "-dead";

  private static Delivery<byte[]> next(PullConsumer<byte[]> consumer) throws Exception {
    return Objects.requireNonNull(consumer.poll(BrokerFixture.TIMEOUT));
  }

  @Test
  void sharedDeadLetterTopic_replaysOnlyToTheOneThatFailed(PulsarNode node) throws Exception {
    try (PulsarMessaging messaging = BrokerFixture.messaging(node);
        var ours =
            BrokerFixture.from(messaging, topic)
                .configureConsumer(c -> c.autoUpdatePartitionsInterval(1, TimeUnit.SECONDS))
                .orderedBy(Message::key)
                .deadLetter(dead)
                .pull();
        var theirs =
            messaging.consumer(topic).subscription("other").ordered().deadLetter(dead).pull()) {
      BrokerFixture.send(node, topic, 0, 2);
      next(theirs).deadLetter("theirs");
      next(theirs).ack();
      next(ours).ack();
      next(ours).deadLetter("ours");
      await()
          .atMost(BrokerFixture.TIMEOUT)
          .ignoreExceptions()
          .until(() -> BrokerFixture.backlog(node, dead) == 2);

      assertThat(messaging.deadLetters(dead).subscription("s").replay()).isEqualTo(1);

      assertThat(BrokerFixture.numberOf(next(ours))).isEqualTo(1);
      assertThat(node.rest().topicStats(topic).number("msgInCounter")).isEqualTo(2);
    }
  }

  @Test
  void partitionsAndBatches_areReadOnce(PulsarNode node) throws Exception {
    node.rest().createPartitionedTopic(dead, 3);
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      for (String name : List.of(topic, dead)) {
        SubscriptionKeeper.create(BrokerFixture.pulsarClient(node), name, "s").get();
      }
      BrokerFixture.send(node, dead + "-partition-0", 0, 100, 7);
      BrokerFixture.send(node, dead + "-partition-2", 100, 200);
      DeadLetters letters = messaging.deadLetters(dead).subscription("s");

      assertThatThrownBy(letters.defaultOrigin(topic + "-missing")::replay)
          .hasMessageContaining("not 200 more");
      assertThat(letters.defaultOrigin(topic).replay()).isEqualTo(200);

      assertThat(BrokerFixture.backlog(node, topic + "-s-RETRY")).isEqualTo(200);
      assertThat(letters.forEach(each -> {})).isZero();
    }
  }

  @Test
  void wrongSubscription_isNotCreated(PulsarNode node) {
    node.rest().createTopic(dead);
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      assertThatThrownBy(messaging.deadLetters(dead)::replay)
          .hasMessageContaining("set the subscription");
      assertThatThrownBy(messaging.deadLetters(dead + "-typo").subscription("s")::replay)
          .hasMessageContaining("the topic does not exist");
      assertThatThrownBy(messaging.deadLetters(dead).subscription("typo")::replay)
          .hasMessageContaining("does not exist");
      await()
          .atMost(BrokerFixture.TIMEOUT)
          .until(() -> node.rest().topicStats(dead).names("subscriptions").isEmpty());
    }
  }
}
