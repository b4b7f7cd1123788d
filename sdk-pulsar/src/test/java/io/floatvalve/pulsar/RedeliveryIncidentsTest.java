package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.TIMEOUT;
import static io.floatvalve.pulsar.BrokerFixture.backlog;
import static io.floatvalve.pulsar.BrokerFixture.from;
import static io.floatvalve.pulsar.BrokerFixture.numberOf;
import static io.floatvalve.pulsar.BrokerFixture.send;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.Readings.count;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.MessageConsumer;
import io.floatvalve.internal.spi.Ordering;
import io.floatvalve.internal.spi.ReceiveLink;
import io.floatvalve.internal.spi.Received;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Reproduces problems that other applications had with redelivered messages. */
@NeedsPulsar(ownProcess = true)
@Timeout(300)
final class RedeliveryIncidentsTest {
  @Test
  void slowHandler_isCalledOnce_despiteAnAckTimeout(PulsarNode node) throws Exception {
    for (Duration ackTimeout : List.of(Duration.ZERO, Duration.ofSeconds(1))) {
      String topic = topic("incident");
      send(node, topic, 0, 3);
      AtomicInteger calls = new AtomicInteger();
      try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
        MessageConsumer consumer =
            from(messaging, topic)
                .concurrency(1)
                .configureConsumer(c -> c.ackTimeout(ackTimeout.toMillis(), TimeUnit.MILLISECONDS))
                .start(
                    delivery -> {
                      calls.incrementAndGet();
                      TimeUnit.MILLISECONDS.sleep(1500);
                    });

        eventually().until(() -> backlog(node, topic) == 0);
        assertThat(consumer.pause(TIMEOUT)).isTrue();
        assertThat(count(messaging, "consumer.waiting")).isZero();
        assertThat(calls).as("with an ack timeout of %s", ackTimeout).hasValue(3);
      }
    }
  }

  @Test
  void subscriptionWithASlashInItsName_hasDeadLetters(PulsarNode node) throws Exception {
    String topic = topic("incident");
    send(node, topic, 42, 43);
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      from(messaging, topic)
          .subscription("team/a")
          .maxAttempts(1)
          .deadLetter(topic + "-dead")
          .start(
              delivery -> {
                throw new IllegalStateException("handler failed");
              });

      eventually().until(() -> count(messaging, "consumer.messages", "dead_lettered") == 1);
      Queue<Integer> letters = new ConcurrentLinkedQueue<>();
      from(messaging, topic + "-dead")
          .subscription("team/a")
          .start(delivery -> letters.add(numberOf(delivery)));
      eventually().until(() -> letters.size() == 1);
      assertThat(letters).containsExactly(42);
    }
  }

  @Test
  void close_sendsAllAcknowledgements(PulsarNode node) throws Exception {
    String topic = topic("incident");
    send(node, topic, 0, 50);
    AtomicInteger handled = new AtomicInteger();
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      MessageConsumer consumer =
          from(messaging, topic)
              .configureConsumer(c -> c.acknowledgmentGroupTime(1, TimeUnit.MINUTES))
              .start(delivery -> handled.incrementAndGet());
      eventually().until(() -> handled.get() == 50);
      assertThat(backlog(node, topic)).isEqualTo(50);

      consumer.close();

      eventually().until(() -> backlog(node, topic) == 0);
    }
  }

  @Test
  void killedClient_causesRedeliveryOfUnacknowledgedMessages(PulsarNode node) throws Exception {
    String topic = topic("incident");
    send(node, topic, 0, 50);
    Queue<Integer> again = new ConcurrentLinkedQueue<>();
    try (FaultProxy proxy = node.openProxy();
        QuickPulsarBroker killed = new QuickPulsarBroker(proxy)) {
      ReceiveLink link =
          killed.broker.openReceive(
              BrokerFixture.request(
                  topic,
                  Ordering.NONE,
                  BrokerFixture.subscription(
                      c ->
                          c.isAckReceiptEnabled(true)
                              .acknowledgmentGroupTime(0, TimeUnit.SECONDS))),
              new BrokerFixture.RecordingListener());
      link.setPrefetch(50, 0);
      List<Received> received = receive(link, 50);
      received.subList(0, 20).forEach(link::ack);
      assertThat(link.flush(TIMEOUT)).isZero();
      // From now on, the broker receives nothing from this client, as if the client was killed.
      proxy.stall(FaultProxy.Direction.TO_BROKER);
      received.subList(20, 50).forEach(each -> assertThat(link.ack(each)).isTrue());
      assertThat(link.flush(Duration.ofMillis(300))).isEqualTo(30);
      proxy.refuse();
      proxy.cut(FaultProxy.Cut.RESET);

      try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
        from(messaging, topic).start(delivery -> again.add(numberOf(delivery)));
        eventually().until(() -> backlog(node, topic) == 0);
        assertThat(again)
            .containsExactlyInAnyOrderElementsOf(
                received.subList(20, 50).stream().map(BrokerFixture::number).toList());
      }
    }
  }

  /** A broker connection that is closed without waiting for the threads of Pulsar's client. */
  private static final class QuickPulsarBroker implements AutoCloseable {
    private final PulsarBroker broker;

    private QuickPulsarBroker(FaultProxy proxy) {
      broker = new PulsarBroker(BrokerFixture.through(proxy));
    }

    @Override
    public void close() {
      broker.close(BrokerFixture.CLOSE_TIMEOUT);
    }
  }

  @Test
  void retryOfOneMessage_doesNotRedeliverItsBatch(PulsarNode node) throws Exception {
    String topic = topic("incident");
    send(node, topic, 0, 5, 5);
    Queue<Integer> handled = new ConcurrentLinkedQueue<>();
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      MessageConsumer consumer =
          from(messaging, topic)
              .start(
                  delivery -> {
                    handled.add(numberOf(delivery));
                    if (numberOf(delivery) == 2 && delivery.attempt() == 1) {
                      delivery.retryAfter(Duration.ofMillis(100));
                    }
                  });

      eventually().until(() -> handled.size() >= 6 && backlog(node, topic) == 0);
      assertThat(consumer.pause(TIMEOUT)).isTrue();
      assertThat(count(messaging, "consumer.waiting")).isZero();
      assertThat(handled).containsExactlyInAnyOrder(0, 1, 2, 3, 4, 2);
    }
  }

  @Test
  void onlyUnackedMessagesOfABatch_areHandledAgain() throws Exception {
    try (PulsarNode node =
        PulsarNode.start(List.of("acknowledgmentAtBatchIndexLevelEnabled=false"))) {
      try (FaultProxy proxy = node.openProxy()) {
        PulsarBroker broker = new PulsarBroker(BrokerFixture.through(proxy));
        String topic = topic("incident");
        send(node, topic, 0, 5, 5);
        BrokerFixture.RecordingListener listener = new BrokerFixture.RecordingListener();
        ReceiveLink link =
            broker.openReceive(
                BrokerFixture.request(topic, Ordering.NONE, BrokerFixture.subscription()),
                listener);
        link.setPrefetch(4, 0);
        List<Received> received = receive(link, 5);
        for (Received each : received) {
          if (BrokerFixture.number(each) != 2) {
            link.ack(each);
          }
        }
        assertThat(link.observe().partlyAcked()).isEqualTo(1);

        link.requeue(List.of(received.get(2)));
        Received again = receive(link, 1).get(0);

        assertThat(BrokerFixture.number(again)).isEqualTo(2);
        link.ack(again);
        eventually().until(() -> backlog(node, topic) == 0);
        assertThat(link.poll()).isNull();
        assertThat(link.observe().partlyAcked()).isZero();
        link.close(TIMEOUT);
        broker.close(BrokerFixture.CLOSE_TIMEOUT);
      }
    }
  }

  private static List<Received> receive(ReceiveLink link, int count) {
    List<Received> received = new ArrayList<>();
    eventually()
        .until(
            () -> {
              for (Received next = link.poll(); next != null; next = link.poll()) {
                received.add(next);
              }
              return received.size() >= count;
            });
    return received;
  }
}
