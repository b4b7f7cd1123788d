package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.messaging;
import static io.floatvalve.pulsar.BrokerFixture.send;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.apache.pulsar.client.api.DeadLetterPolicy;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.SubscriptionInitialPosition;
import org.apache.pulsar.client.api.SubscriptionType;
import org.awaitility.core.ConditionTimeoutException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Creates 50 topics, deletes 10 and restarts the broker, while a pattern is consumed. Every fifth
 * message fails once, and one of each topic always. Pulsar's client does the same in a namespace of
 * its own, and the test prints both results.
 */
@NeedsPulsar
@Tag("long")
final class ChangingTopicsTest {
  private static final int TOPICS = 50;
  private static final int MESSAGES = 10;

  private static final class Side {
    final String namespace;
    final Set<String> missing = ConcurrentHashMap.newKeySet();
    final Set<String> failed = ConcurrentHashMap.newKeySet();
    final Set<String> readAsNew = ConcurrentHashMap.newKeySet();
    final AtomicInteger duplicates = new AtomicInteger();

    Side(PulsarNode node, String name, boolean retention) {
      namespace = "public/" + name;
      node.rest().createNamespace(namespace);
      if (retention) {
        node.rest()
            .send(
                "POST",
                "namespaces/" + namespace + "/retention",
                "{\"retentionTimeInMinutes\":60,\"retentionSizeInMB\":-1}");
      }
    }

    Pattern pattern() {
      return Pattern.compile("persistent://" + namespace + "/orders.*");
    }

    String topic(int number) {
      return "persistent://" + namespace + "/orders-" + number;
    }

    String dead() {
      return "persistent://" + namespace + "/orders.dead";
    }

    /** Returns false if the attempt fails. */
    boolean handle(String source, String value) {
      if (!source.matches(".*/orders-\\d+(-partition-\\d)?")) {
        readAsNew.add(value);
        return true;
      }
      int number = Integer.parseInt(value);
      if (number % 100 == 0 || (number % 5 == 0 && failed.add(value))) {
        return false;
      }
      if (!missing.remove(value)) {
        duplicates.incrementAndGet();
      }
      return true;
    }

    void publish(PulsarNode node, int topic, int round) throws Exception {
      int first = 100 * topic + MESSAGES * round;
      IntStream.range(first, first + MESSAGES).forEach(each -> missing.add("" + each));
      send(node, topic(topic), first, first + MESSAGES);
    }

    void create(PulsarNode node, int topic) throws Exception {
      if (topic % 5 == 0) {
        node.rest().createPartitionedTopic(topic(topic), 2);
      }
      publish(node, topic, 0);
    }

    boolean hasFinished(int topics) {
      return missing.stream().allMatch(each -> Integer.parseInt(each) / 100 >= topics);
    }

    long recreated(PulsarNode node) {
      String listed = node.rest().send("GET", "persistent/" + namespace, "");
      return IntStream.range(0, 10)
          .filter(each -> listed.matches(".*" + topic(each) + "(-partition-.)?\".*"))
          .count();
    }

    String describe(PulsarNode node) {
      return "%s: %d missing, %d duplicates, %d failed messages read as new, %d topics created again"
          .formatted(
              namespace, missing.size(), duplicates.get(), readAsNew.size(), recreated(node));
    }
  }

  @Test
  void nothingIsLost_andNoFailedMessageIsReadAsNew() throws Exception {
    try (PulsarNode node = PulsarNode.start();
        PulsarMessaging messaging = messaging(node);
        PulsarClient client = PulsarClient.builder().serviceUrl(node.serviceUrl()).build()) {
      Side ours = new Side(node, "floatvalve", true);
      List<Side> sides =
          List.of(
              ours,
              new Side(node, "plain", true),
              new Side(node, "floatvalve-no-retention", false),
              new Side(node, "plain-no-retention", false));
      for (Side side : sides) {
        client
            .newConsumer()
            .topic(side.dead())
            .subscriptionName("judge")
            .messageListener(
                (consumer, letter) -> side.missing.remove(new String(letter.getData(), UTF_8)))
            .subscribe();
        if (side.namespace.contains("plain")) {
          consume(client, side);
        } else {
          consume(messaging, side);
        }
      }

      changeTopics(node, sides);

      try {
        eventually().until(() -> sides.stream().allMatch(side -> side.missing.isEmpty()));
      } catch (ConditionTimeoutException e) {
        System.out.println("Some messages have not arrived.");
      }
      sides.forEach(side -> System.out.println(side.describe(node)));
      assertThat(ours.missing).isEmpty();
      assertThat(ours.readAsNew).isEmpty();
      assertThat(ours.recreated(node)).isZero();
    }
  }

  private static void changeTopics(PulsarNode node, List<Side> sides) throws Exception {
    for (int topic = 0; topic < TOPICS; topic++) {
      for (Side side : sides) {
        side.create(node, topic);
        if (topic >= 20 && topic < 30) {
          eventually().until(() -> side.hasFinished(10));
          node.rest().deleteTopic(side.topic(topic - 20));
        }
      }
      if (topic == 35) {
        node.stop();
        node.restart();
      }
    }
    for (int topic = 10; topic < TOPICS; topic++) {
      for (Side side : sides) {
        side.publish(node, topic, 1);
      }
    }
  }

  private static void consume(PulsarMessaging messaging, Side side) {
    messaging
        .consumer(side.pattern(), Codec.text())
        .subscription("s")
        .retryDelays(Duration.ofSeconds(1))
        .maxAttempts(2)
        .deadLetter(side.dead())
        .start(
            delivery -> {
              if (!side.handle(delivery.source(), delivery.value())) {
                delivery.retry();
              }
            });
  }

  private static void consume(PulsarClient client, Side side) throws Exception {
    client
        .newConsumer()
        .topicsPattern(side.pattern())
        .subscriptionName("s")
        .subscriptionType(SubscriptionType.Shared)
        .subscriptionInitialPosition(SubscriptionInitialPosition.Earliest)
        .negativeAckRedeliveryDelay(1, TimeUnit.SECONDS)
        .deadLetterPolicy(
            DeadLetterPolicy.builder().maxRedeliverCount(1).deadLetterTopic(side.dead()).build())
        .messageListener(
            (consumer, message) -> {
              if (side.handle(message.getTopicName(), new String(message.getData(), UTF_8))) {
                var unused = consumer.acknowledgeAsync(message);
              } else {
                consumer.negativeAcknowledge(message);
              }
            })
        .subscribe();
  }
}
