package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.Brokers.answersWithin;
import static io.floatvalve.rabbitmq.Brokers.broker;
import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Message;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.Broker.PublishRequest;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.internal.spi.PublishLink;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.net.Socket;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The broker stops responding, blocks the connection or closes it. */
@NeedsRabbit(ownProcess = true)
class UnresponsiveBrokerTest {
  private static final AtomicLong GENERATIONS = new AtomicLong();
  private static final Duration TIMEOUT = Duration.ofSeconds(30);
  private static RabbitNode node;

  private final RecordingListener recorded = new RecordingListener();
  private final List<Socket> sockets = new CopyOnWriteArrayList<>();
  private RabbitBroker broker;

  @BeforeAll
  static void startBroker() {
    node = RabbitNode.start();
  }

  @AfterAll
  static void stopBroker() {
    node.close();
  }

  @BeforeEach
  void connectToBroker() {
    broker =
        broker(
            Brokers.builder(node.uri())
                .connectionFactory(factory -> factory.setRequestedHeartbeat(5))
                .connectionFactory(
                    factory ->
                        factory.setSocketConfigurator(
                            factory.getSocketConfigurator().andThen(sockets::add)))
                .connectionFactory(answersWithin(Duration.ofSeconds(3))));
  }

  @AfterEach
  void resumeBrokerAndDisconnect() {
    node.resume();
    broker.close(TIMEOUT);
  }

  private PublishLink open(RecordingListener listener, Duration timeout) {
    return broker.openPublish(
        new PublishRequest(Address.queue("q"), GENERATIONS.incrementAndGet(), null, timeout),
        listener);
  }

  /** A thread that sends messages until sending fails. */
  private static final class Sender {
    final AtomicReference<Throwable> ended = new AtomicReference<>();
    final AtomicLong sent = new AtomicLong();
    final Thread thread;

    Sender(PublishLink channel) {
      Message message = Message.of(new byte[100_000]);
      thread =
          new Thread(
              () -> {
                try {
                  while (true) {
                    channel.send(sent.get() + 1, message);
                    channel.flush();
                    sent.incrementAndGet();
                  }
                } catch (Exception e) {
                  ended.set(e);
                }
              });
      thread.setDaemon(true);
      thread.start();
    }

    void awaitBlocked() {
      AtomicLong before = new AtomicLong(-1);
      eventually()
          .atMost(TIMEOUT)
          .pollInterval(Duration.ofMillis(500))
          .until(() -> before.getAndSet(sent.get()) == sent.get() && sent.get() > 0);
      assertThat(ended).hasNullValue();
    }

    void awaitSendFailure() {
      eventually().atMost(TIMEOUT).until(() -> ended.get() != null);
    }
  }

  private static Duration durationOf(Runnable work) {
    long start = System.nanoTime();
    work.run();
    return Duration.ofNanos(System.nanoTime() - start);
  }

  @Test
  void abort_interruptsABlockedSend() {
    PublishLink channel = open(recorded, TIMEOUT);
    RecordingListener other = new RecordingListener();
    open(other, TIMEOUT);
    node.pause();
    Sender sender = new Sender(channel);
    sender.awaitBlocked();

    assertThat(durationOf(channel::abort)).isLessThan(Duration.ofSeconds(5));

    sender.awaitSendFailure();
    eventually().atMost(TIMEOUT).until(() -> other.has("lost connection"));
    assertThat(recorded.events).noneMatch(event -> event.startsWith("lost"));
    node.resume();
    open(new RecordingListener(), TIMEOUT);
  }

  @Test
  void close_returnsInTime_whileASendIsBlocked() {
    PublishLink channel = open(recorded, TIMEOUT);
    node.pause();
    Sender sender = new Sender(channel);
    sender.awaitBlocked();

    assertThat(durationOf(() -> channel.close(Duration.ofSeconds(1))))
        .isLessThan(Duration.ofSeconds(7));
    sender.awaitSendFailure();
  }

  @Test
  void closeOfAllConnections_returnsInTime_whileASendIsBlocked() {
    PublishLink channel = open(recorded, TIMEOUT);
    node.pause();
    Sender sender = new Sender(channel);
    sender.awaitBlocked();

    assertThat(durationOf(() -> broker.close(Duration.ofSeconds(1))))
        .isLessThan(Duration.ofSeconds(7));
    sender.awaitSendFailure();
    eventually().atMost(TIMEOUT).until(() -> recorded.has("lost connection"));
  }

  @Test
  void missedHeartbeats_endABlockedSend() {
    PublishLink channel = open(recorded, TIMEOUT);
    node.pause();
    Sender sender = new Sender(channel);
    sender.awaitBlocked();

    eventually().until(() -> recorded.has("lost connection"));
    sender.awaitSendFailure();
  }

  @Test
  void connectionWithoutAnswer_isReplaced() {
    open(new RecordingListener(), TIMEOUT).close(TIMEOUT);
    assertThat(sockets).singleElement().returns(false, Socket::isClosed);
    node.pause();

    assertThat(
            durationOf(
                () ->
                    assertThatThrownBy(() -> open(recorded, Duration.ofMillis(500)))
                        .isInstanceOfSatisfying(
                            BrokerException.class,
                            e -> assertThat(e.kind()).isEqualTo(Kind.UNREACHABLE))
                        .hasMessageContaining("cannot publish to queue 'q' of RabbitMQ")
                        .hasMessageContaining("no answer within 500 ms")))
        .isLessThan(Duration.ofSeconds(9));
    node.resume();

    open(new RecordingListener(), TIMEOUT);
    eventually().atMost(TIMEOUT).until(sockets.get(0)::isClosed);
    assertThat(recorded.events).isEmpty();
  }

  @Test
  void connectionClosedByTheBroker_isReportedWithTheReason() throws Exception {
    open(recorded, TIMEOUT);

    node.ctl("close_all_connections", "go away");

    eventually().atMost(TIMEOUT).until(() -> recorded.has("lost"));
    assertThat(recorded.events).containsExactly("lost connection 320 CONNECTION_FORCED - go away");
    RecordingListener next = new RecordingListener();
    PublishLink channel = open(next, TIMEOUT);
    channel.send(1, Message.of(new byte[1]).toBuilder().mandatory(false).build());
    channel.flush();
    eventually().atMost(TIMEOUT).until(() -> next.confirmedUpTo() == 1);
  }

  @Test
  void blockedConnection_isReportedToAllItsChannels() throws Exception {
    PublishLink channel = open(recorded, TIMEOUT);
    RecordingListener idle = new RecordingListener();
    open(idle, TIMEOUT);
    RecordingListener openedLater = new RecordingListener();
    node.setMemoryAlarm(true);
    try {
      Message message = Message.of(new byte[1]).toBuilder().mandatory(false).build();
      AtomicLong sent = new AtomicLong();
      eventually()
          .atMost(TIMEOUT)
          .until(
              () -> {
                channel.send(sent.incrementAndGet(), message);
                channel.flush();
                return recorded.has("blocked") && idle.has("blocked");
              });
      assertThat(idle.events).containsExactly("blocked low on memory");

      assertThatThrownBy(() -> open(openedLater, Duration.ofMillis(500)))
          .hasMessageContaining("the broker blocks the connection: low on memory");
      assertThat(openedLater.events).containsExactly("blocked low on memory");
    } finally {
      node.setMemoryAlarm(false);
    }
    eventually().atMost(TIMEOUT).until(() -> recorded.has("unblocked") && idle.has("unblocked"));
    assertThat(idle.events).containsExactly("blocked low on memory", "unblocked");
  }
}
