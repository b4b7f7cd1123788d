package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.TIMEOUT;
import static io.floatvalve.pulsar.BrokerFixture.messaging;
import static io.floatvalve.pulsar.BrokerFixture.send;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.testkit.Eventually.eventually;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Delivery;
import io.floatvalve.MessagingException;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.apache.pulsar.client.api.SubscriptionMode;
import org.junit.jupiter.api.Test;

/** The broker keeps no message for a non-durable subscription. */
@NeedsPulsar
final class NonDurableTest {
  @Test
  void retries_waitInMemory_andSurviveAnUnloadedNamespace(PulsarNode node) throws Exception {
    String namespace = "public/" + topic("non-durable");
    String orders = namespace + "/orders";
    node.rest().createNamespace(namespace);
    try (PulsarMessaging messaging = messaging(node)) {
      var consumer =
          BrokerFixture.from(messaging, orders)
              .configureConsumer(c -> c.subscriptionMode(SubscriptionMode.NonDurable))
              .pull();
      send(node, orders, 0, 20);
      List<Delivery<byte[]>> failed = new ArrayList<>();
      while (failed.size() < 20) {
        failed.add(requireNonNull(consumer.poll(TIMEOUT)));
      }
      failed.forEach(each -> each.retryAfter(Duration.ofSeconds(2)));

      node.rest().send("PUT", "namespaces/" + namespace + "/unload", "");

      Set<Integer> retried = new HashSet<>();
      while (retried.size() < 20) {
        var next = requireNonNull(consumer.poll(TIMEOUT));
        retried.add(BrokerFixture.numberOf(next));
        next.ack();
      }
      assertThat(node.rest().send("GET", "persistent/" + namespace, "")).doesNotContain("-RETRY");
    }
  }

  /** A replay returns messages through the retry topic, which this consumer does not read. */
  @Test
  void replay_isRejected_andKeepsTheDeadLetter(PulsarNode node) throws Exception {
    String orders = topic("non-durable");
    String dead = orders + "-dead";
    try (PulsarMessaging messaging = messaging(node)) {
      BrokerFixture.from(messaging, orders)
          .configureConsumer(c -> c.subscriptionMode(SubscriptionMode.NonDurable))
          .deadLetter(dead)
          .start(each -> each.deadLetter("bad"));
      send(node, orders, 0, 1);
      eventually().ignoreExceptions().until(() -> BrokerFixture.backlog(node, dead) == 1);

      assertThatThrownBy(messaging.deadLetters(dead).subscription("s")::replay)
          .isInstanceOf(MessagingException.class)
          .hasMessageContaining("the subscription does not exist");

      assertThat(BrokerFixture.backlog(node, dead)).isOne();
    }
  }
}
