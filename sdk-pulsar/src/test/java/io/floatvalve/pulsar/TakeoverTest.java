package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.TIMEOUT;
import static io.floatvalve.pulsar.BrokerFixture.backlog;
import static io.floatvalve.pulsar.BrokerFixture.numberOf;
import static io.floatvalve.pulsar.BrokerFixture.send;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.PulsarTap;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.ConsumerBuilder;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.MessagePayload;
import org.apache.pulsar.client.api.MessagePayloadContext;
import org.apache.pulsar.client.api.MessagePayloadProcessor;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.Schema;
import org.apache.pulsar.client.api.SubscriptionInitialPosition;
import org.apache.pulsar.client.api.SubscriptionType;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * An ordered consumer takes over a partition while the broker still writes to its predecessor. When
 * that write ends, the broker sends the newer messages to the successor and waits for more,
 * although it has not gone back to the oldest unacknowledged message yet.
 *
 * <p>The broker gives partition 1 to the consumer with the second name. The successor is "b".
 */
@NeedsPulsar(ownProcess = true)
@Timeout(300)
final class TakeoverTest {
  private static final int MORE_THAN_SOCKET_BUFFERS = 5_000_000;

  private static PulsarNode node;

  private final String topic = topic("takeover");
  private final String partition = topic + "-partition-1";
  private final Queue<Integer> handled = new ConcurrentLinkedQueue<>();
  private final PulsarTap tap = new PulsarTap();
  private final CountDownLatch reading = new CountDownLatch(1);
  private FaultProxy proxy;
  private PulsarClient predecessor;
  private PulsarMessaging messaging;

  /** The longer delay lets the write end within it, also on a busy machine. */
  @BeforeAll
  static void startBroker() {
    node = PulsarNode.start(List.of("activeConsumerFailoverDelayTimeMillis=3000"));
  }

  @AfterAll
  static void stopBroker() {
    node.close();
  }

  @BeforeEach
  void connect() throws Exception {
    node.rest().createPartitionedTopic(topic, 2);
    proxy = node.openProxy().tap(tap);
    predecessor = PulsarClient.builder().serviceUrl(node.serviceUrl()).build();
    messaging = BrokerFixture.messaging(proxy);
  }

  @AfterEach
  void disconnect() {
    reading.countDown();
    messaging.close();
    var unused = predecessor.closeAsync();
    proxy.close();
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 5})
  void standby_beginsAtTheOldestMessage(int newer) throws Exception {
    startPredecessor("c");
    startSuccessor();
    blockAWrite(newer);

    Consumer<byte[]> third = consumer(BrokerFixture.pulsarClient(node), "a").subscribe();
    reading.countDown();

    assertHandledInOrder(2 + newer);
    third.close();
  }

  @Test
  void newConsumer_beginsAtTheOldestMessage() throws Exception {
    startPredecessor("a");
    blockAWrite(5);

    startSuccessor();
    reading.countDown();

    assertHandledInOrder(7);
  }

  @Test
  void reconnectedConsumer_beginsAtTheOldestMessage() throws Exception {
    startSuccessor();
    send(node, partition, -1, 0);
    awaitEmptyBacklog();
    handled.clear();
    proxy.refuse().cut(FaultProxy.Cut.RESET);
    startPredecessor("a");
    blockAWrite(5);

    tap.clear();
    proxy.accept();
    awaitPermits();
    reading.countDown();

    assertHandledInOrder(7);
  }

  /** It receives message 0, and then blocks the thread that reads its socket. */
  private void startPredecessor(String name) throws Exception {
    CountDownLatch received = new CountDownLatch(1);
    consumer(predecessor, name)
        .messagePayloadProcessor(
            new MessagePayloadProcessor() {
              @Override
              public <T> void process(
                  MessagePayload payload,
                  MessagePayloadContext context,
                  Schema<T> schema,
                  java.util.function.Consumer<Message<T>> next)
                  throws InterruptedException {
                received.countDown();
                reading.await();
              }
            })
        .subscribe();
    send(node, partition, 0, 1);
    assertThat(received.await(TIMEOUT.toSeconds(), TimeUnit.SECONDS)).isTrue();
  }

  private ConsumerBuilder<byte[]> consumer(PulsarClient client, String name) {
    return client
        .newConsumer()
        .topic(partition)
        .subscriptionName("s")
        .subscriptionType(SubscriptionType.Failover)
        .subscriptionInitialPosition(SubscriptionInitialPosition.Earliest)
        .consumerName(name);
  }

  private void startSuccessor() {
    BrokerFixture.from(messaging, partition)
        .configureConsumer(c -> c.consumerName("b"))
        .ordered()
        .start(delivery -> handled.add(numberOf(delivery)));
    awaitPermits();
  }

  private void awaitPermits() {
    eventually().until(() -> tap.permitsGranted() > 0);
  }

  /** Blocks the write of message 1 to the predecessor, and publishes newer messages behind it. */
  private void blockAWrite(int newer) throws Exception {
    String before = readPosition();
    try (Producer<byte[]> producer =
        BrokerFixture.pulsarClient(node).newProducer().topic(partition).create()) {
      producer.send(("0".repeat(MORE_THAN_SOCKET_BUFFERS) + 1).getBytes(UTF_8));
    }
    eventually().until(() -> !readPosition().equals(before));
    send(node, partition, 2, 2 + newer);
  }

  private String readPosition() {
    return node.rest().internalStats(partition).text("cursors", "s", "readPosition");
  }

  private void assertHandledInOrder(int count) {
    awaitEmptyBacklog();
    assertThat(handled).containsExactlyElementsOf(IntStream.range(0, count).boxed().toList());
  }

  private void awaitEmptyBacklog() {
    eventually()
        .untilAsserted(
            () -> assertThat(backlog(node, partition)).as("backlog after %s", handled).isZero());
  }
}
