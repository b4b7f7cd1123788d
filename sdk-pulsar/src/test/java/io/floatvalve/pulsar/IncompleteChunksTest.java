package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.TIMEOUT;
import static io.floatvalve.testkit.Eventually.eventually;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Delivery;
import io.floatvalve.PullConsumer;
import io.floatvalve.testkit.ChildJvm;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.lang.ref.WeakReference;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.SubscriptionType;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A consumer in a small process meets more incomplete messages than fit into its memory. Each of
 * them reserves 4 MiB.
 */
@NeedsPulsar
final class IncompleteChunksTest {
  private static final int BYTES = 4 << 20;
  private static final byte[] END = new byte[0];

  private final String topic = BrokerFixture.topic("incomplete");
  private final PulsarNode node;
  private final Path output;

  IncompleteChunksTest(PulsarNode node, @TempDir Path folder) {
    this.node = node;
    this.output = folder.resolve("output");
  }

  /** Together, the messages of the dead publishers are six times as large as the heap. */
  @Test
  void abandonedMessages_doNotExhaustTheMemory() throws Exception {
    abandon(topic, 200);

    assertThat(consume(List.of("-Xmx128m"), topic)).containsOnlyOnce("take too much memory");
    assertThat(BrokerFixture.backlog(node, topic)).isGreaterThanOrEqualTo(200);
  }

  @Test
  void abandonedMessages_doNotExhaustALowerLimitOfDirectMemory() throws Exception {
    abandon(topic, 100);

    consume(List.of("-Xmx256m", "-XX:MaxDirectMemorySize=64m"), topic);
  }

  @Test
  void abandonedMessages_onFourPartitions_shareTheMemory() throws Exception {
    node.rest().createPartitionedTopic(topic, 4);
    for (int i = 0; i < 4; i++) {
      abandon(topic + "-partition-" + i, 60);
    }

    consume(List.of("-Xmx256m", "-Dpartitions=4"), topic);
  }

  /** The first consumer takes all the memory that is allowed, and then gets no further chunk. */
  @Test
  void idleConsumer_leavesMemoryToLaterOnes() throws Exception {
    String[] topics = {topic + "-a", topic + "-b", topic + "-c", topic + "-d"};
    for (String each : topics) {
      abandon(each, 60);
    }

    consume(List.of("-Xmx256m"), topics);
  }

  /** Pulsar's client does not free the incomplete messages of a consumer that it closes. */
  @Test
  void closedConsumers_leaveTheirMemoryToLaterOnes() throws Exception {
    String[] topics = {topic + "-a", topic + "-b", topic + "-c", topic + "-d"};
    for (String each : topics) {
      abandon(each, 30);
    }

    consume(List.of("-Xmx128m", "-Dclose=true"), topics);
  }

  @Test
  void closedApplication_leavesNothingInTheHeap() throws Exception {
    abandon(topic, 1);

    WeakReference<Object> setting = readAndClose();

    eventually()
        .until(
            () -> {
              System.gc();
              return setting.get() == null;
            });
  }

  /** Returns an object that the consumer of Pulsar's client refers to. */
  private WeakReference<Object> readAndClose() throws Exception {
    String name = "consumer of " + topic;
    try (var messaging = PulsarMessaging.create(node.serviceUrl())) {
      var consumer = BrokerFixture.from(messaging, topic);
      consumer.configureConsumer(settings -> settings.property("name", name));
      readToTheEnd(consumer.ordered().pull());
    }
    return new WeakReference<>(name);
  }

  @Test
  void oldMessages_thatWereDroppedFromMemory_stayInTheTopic() throws Exception {
    int messages = 52;
    Clock earlier = Clock.offset(Clock.systemUTC(), Duration.ofDays(-2));
    try (var client = PulsarClient.builder().serviceUrl(node.serviceUrl()).clock(earlier).build();
        var producer = subscribeAndOpen(client, topic)) {
      for (int i = 0; i < 2 * messages; i++) {
        ChunkedMessagesTest.sendChunk(producer, "m" + i % messages, i / messages, BYTES);
      }
      producer.send(END);

      String log = consume(List.of("-Xmx256m"), topic);
      producer.send(END);

      assertThat(log).contains("take too much memory");
      var received = Pattern.compile("received (\\d+)").matcher(log).results().findAny();
      assertThat(Integer.parseInt(received.orElseThrow().group(1)) + countRest(client))
          .isEqualTo(messages);
    }
  }

  /** After a reconnect, a publisher can send the last chunks of a message a second time. */
  @Test
  void oldChunk_withoutItsFirstOne_leavesTheBacklog() throws Exception {
    Clock earlier = Clock.offset(Clock.systemUTC(), Duration.ofDays(-2));
    try (var client = PulsarClient.builder().serviceUrl(node.serviceUrl()).clock(earlier).build();
        var producer = subscribeAndOpen(client, topic);
        var messaging = BrokerFixture.builder(node.serviceUrl()).build()) {
      ChunkedMessagesTest.sendChunk(producer, "stray", 1, 100);
      producer.send(END);

      assertThat(readToTheEnd(BrokerFixture.from(messaging, topic).ordered().pull())).isZero();

      eventually().until(() -> BrokerFixture.backlog(node, topic) == 0);
    }
  }

  private int countRest(PulsarClient client) throws Exception {
    try (var plain =
        client
            .newConsumer()
            .topic(topic)
            .subscriptionName("s")
            .subscriptionType(SubscriptionType.Failover)
            .subscribe()) {
      int count = 0;
      while (plain.receive((int) TIMEOUT.toSeconds(), TimeUnit.SECONDS).size() > 0) {
        count++;
      }
      return count;
    }
  }

  private Producer<byte[]> subscribeAndOpen(PulsarClient client, String name) throws Exception {
    var producer = client.newProducer().topic(name).enableBatching(false).create();
    node.rest().createSubscription(name, "s");
    return producer;
  }

  private void abandon(String name, int messages) throws Exception {
    try (var producer = subscribeAndOpen(BrokerFixture.pulsarClient(node), name)) {
      for (int i = 0; i < messages; i++) {
        ChunkedMessagesTest.sendChunk(producer, name + i, 0, BYTES);
      }
      producer.send(END);
    }
  }

  /** Returns the log of a process that has read each topic to its end. */
  private String consume(List<String> options, String... topics) throws Exception {
    Process child =
        ChildJvm.of(IncompleteChunksTest.class, node.serviceUrl(), String.join(",", topics))
            .options("-XX:TieredStopAtLevel=1")
            .options(options.toArray(String[]::new))
            .startWritingTo(output);
    try {
      assertThat(child.waitFor(2, TimeUnit.MINUTES)).isTrue();
    } finally {
      child.destroyForcibly();
    }
    String log = Files.readString(output);
    assertThat(log).doesNotContain("OutOfMemoryError").contains("received ");
    return log;
  }

  /** The arguments are the broker's address, and the topics to read one after the other. */
  public static void main(String[] arguments) throws Exception {
    try (PulsarMessaging messaging = BrokerFixture.builder(arguments[0]).build()) {
      int count = 0;
      for (String each : Pattern.compile(",").splitAsStream(arguments[1]).toList()) {
        var consumer = BrokerFixture.from(messaging, each).ordered().pull();
        count += readToTheEnd(consumer);
        if (Boolean.getBoolean("close") || !arguments[1].contains(",")) {
          consumer.close();
        }
      }
      System.out.println("received " + count);
    }
  }

  private static int readToTheEnd(PullConsumer<byte[]> consumer) throws Exception {
    int count = 0;
    for (int ends = Integer.getInteger("partitions", 1); ends > 0; ) {
      Delivery<byte[]> next = requireNonNull(consumer.poll(Duration.ofSeconds(30)));
      next.ack();
      if (next.value().length == 0) {
        ends--;
      } else {
        count++;
      }
    }
    return count;
  }
}
