package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.pulsarClient;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.internal.admin.Json;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarFrame;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.PulsarTap;
import java.time.Duration;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.IntStream;
import org.apache.pulsar.client.api.SubscriptionType;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** One partition of many has a backlog, and the broker is so far away that permits set the rate. */
@NeedsPulsar
final class BusyPartitionTest {
  private static final int PARTITIONS = 24;
  private static final int BYTES = 1_000;
  private static final int LIMIT = 24;
  private static final int BACKLOG = 200;

  /**
   * A quarter of the prefetch, of which Pulsar's client may not have sent half to the broker yet.
   */
  private static final int ENOUGH = LIMIT / 4 / 2;

  private final String topic = topic("one-busy");
  private final Queue<String> handled = new ConcurrentLinkedQueue<>();
  private final PulsarNode node;
  private final FaultProxy proxy;
  private final PulsarMessaging messaging;

  BusyPartitionTest(PulsarNode node) {
    this.node = node;
    node.rest().createPartitionedTopic(topic, PARTITIONS);
    node.rest().createSubscriptionFromFirst(topic, "s");
    proxy = node.openProxy().delay(FaultProxy.Direction.FROM_BROKER, Duration.ofMillis(20));
    messaging = BrokerFixture.messaging(proxy);
  }

  @AfterEach
  void close() {
    messaging.close();
    proxy.close();
  }

  @ParameterizedTest
  @ValueSource(strings = {"adaptive", "fixed", "by key", "batches"})
  void permits_followTheBusyPartition_andStayWithinTheLimit(String kind) throws Exception {
    start(kind);
    int sent = 0;

    for (int busy = 0; busy < 4; busy++) {
      String partition = topic + "-partition-" + busy;
      // A pause of the machine can lower the prefetch just when a backlog ends.
      for (int round = 0; round < 5 && permits(partition) <= ENOUGH; round++) {
        publish(partition, sent);
        sent += BACKLOG;
        int expected = sent;
        eventually().until(() -> handled.size() >= expected);
      }

      assertThat(permits(partition)).as(partition).isGreaterThan(ENOUGH);
      assertThat(
              IntStream.range(0, PARTITIONS)
                  .mapToLong(i -> permits(topic + "-partition-" + i))
                  .sum())
          .as("what the broker sends if all become busy")
          .isLessThanOrEqualTo(LIMIT + PARTITIONS);
    }
    assertThat(handled).hasSize(sent).doesNotHaveDuplicates();
  }

  @Test
  void consumerByKey_staysSubscribed_whileAnotherHasUnacknowledgedMessages() throws Exception {
    PulsarTap tap = new PulsarTap();
    proxy.tap(tap);
    start("by key");
    var other =
        pulsarClient(node)
            .newConsumer()
            .topic(topic)
            .subscriptionName("s")
            .subscriptionType(SubscriptionType.Key_Shared)
            .messageListener((consumer, message) -> handled.add(message.getKey()))
            .subscribe();
    try (other) {
      for (int round = 0; round < 6; round++) {
        publish(topic + "-partition-" + round / 2, round * BACKLOG);
        int expected = (round + 1) * BACKLOG;
        eventually().until(() -> handled.size() >= expected);
      }

      assertThat(tap.frames(PulsarFrame.Subscribe.class))
          .extracting(PulsarFrame.Subscribe::topic)
          .filteredOn(each -> each.matches(".*-partition-[012]"))
          .hasSize(3);
    }
  }

  private void start(String kind) {
    var consumer = BrokerFixture.from(messaging, topic);
    consumer =
        kind.equals("fixed") ? consumer.prefetch(LIMIT) : consumer.memoryLimit(LIMIT * BYTES);
    if (kind.equals("by key")) {
      consumer = consumer.orderedBy(message -> message.key());
    }
    if (kind.equals("batches")) {
      consumer.startBatch(
          4,
          Duration.ofMillis(5),
          batch -> batch.forEach(each -> handled.add(each.message().key())));
    } else {
      consumer.start(delivery -> handled.add(delivery.message().key()));
    }
  }

  private void publish(String partition, int first) throws Exception {
    try (var producer =
        pulsarClient(node).newProducer().topic(partition).enableBatching(false).create()) {
      for (int i = first; i < first + BACKLOG; i++) {
        var unused = producer.newMessage().key("k" + i).value(new byte[BYTES]).sendAsync();
      }
      producer.flush();
    }
  }

  private long permits(String of) {
    return Json.parse(node.rest().topicStats(of).json())
        .at("subscriptions")
        .at("s")
        .at("consumers")
        .elements()
        .stream()
        .mapToLong(each -> each.at("availablePermits").number().orElse(0))
        .sum();
  }
}
