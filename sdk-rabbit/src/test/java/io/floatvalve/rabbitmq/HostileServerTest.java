package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.Brokers.answersWithin;
import static io.floatvalve.rabbitmq.Brokers.connectOnce;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.Readings.count;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import com.rabbitmq.client.AMQP.BasicProperties;
import io.floatvalve.Event;
import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.rabbitmq.internal.connection.Threads;
import io.floatvalve.testkit.ScriptedAmqpServer;
import io.floatvalve.testkit.ScriptedAmqpServer.Script;
import io.floatvalve.testkit.ScriptedAmqpServer.ServerChannel;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that a faulty or malicious server can end its connection, but does no other harm. */
@Timeout(60)
class HostileServerTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(20);
  private static final int MAX_BYTES = 1 << 20;
  private static final int FRAME_END = 206;
  private static final int UNKNOWN_CONFIRMS = 50_000;

  private final ScriptedAmqpServer server;
  private final List<Event> events = new CopyOnWriteArrayList<>();

  HostileServerTest() throws IOException {
    server = ScriptedAmqpServer.start();
  }

  @AfterEach
  void closeServer() {
    server.close();
  }

  private RabbitMessaging messaging() {
    return RabbitMessaging.builder()
        .uri(server.uri())
        .connectionFactory(factory -> factory.setMaxInboundMessageBodySize(MAX_BYTES))
        .onEvent(events::add)
        .build();
  }

  private static PublishOutcome.Kind publish(Publisher<byte[]> publisher) throws Exception {
    return publisher
        .publishAsync(Message.of(new byte[] {1}))
        .get(TIMEOUT.toSeconds(), TimeUnit.SECONDS)
        .kind();
  }

  /** Waits until publishing works again on a new connection. */
  private void awaitRecovery(RabbitMessaging messaging, Publisher<byte[]> publisher) {
    eventually().atMost(TIMEOUT).until(() -> publish(publisher) == PublishOutcome.Kind.CONFIRMED);
    eventually()
        .untilAsserted(() -> assertThat(count(messaging, "publisher.reconnects")).isPositive());
  }

  private static byte[] frame(int type, int channel, int announcedSize, byte[] payload) {
    ByteBuffer frame = ByteBuffer.allocate(8 + payload.length);
    frame.put((byte) type).putShort((short) channel).putInt(announcedSize).put(payload);
    frame.put((byte) FRAME_END);
    return frame.array();
  }

  /**
   * The server announces a frame of two billion bytes. RabbitMQ's client must neither wait for it
   * nor reserve memory for it.
   */
  @ParameterizedTest
  @ValueSource(ints = {Integer.MAX_VALUE, Integer.MAX_VALUE - 64, -1, MAX_BYTES + 1_000})
  void hugeFrame_closesTheConnection_andPublishingContinues(int announcedSize) throws Exception {
    try (RabbitMessaging messaging = messaging()) {
      Publisher<byte[]> publisher = messaging.publisher("q").open();
      assertThat(publish(publisher)).isEqualTo(PublishOutcome.Kind.CONFIRMED);
      ServerChannel channel = server.awaitPublisher(TIMEOUT);

      channel.sendBytes(frame(1, 1, announcedSize, new byte[100]));

      eventually()
          .atMost(TIMEOUT)
          .until(() -> !channel.isOpen() || count(messaging, "publisher.reconnects") > 0);
      awaitRecovery(messaging, publisher);
    }
  }

  @ParameterizedTest
  @ValueSource(longs = {Long.MAX_VALUE, MAX_BYTES + 1})
  void hugeReturnedMessage_closesTheConnection(long announcedSize) throws Exception {
    server.script(Script.SILENCE);
    try (RabbitMessaging messaging = messaging()) {
      Publisher<byte[]> publisher = messaging.publisher("q").open();
      var lost = publisher.publishAsync(Message.of(new byte[] {1}));
      server.awaitPublishes(1, TIMEOUT);
      ServerChannel channel = server.awaitPublisher(TIMEOUT);
      server.script(Script.CONFIRM);

      channel.sendBytes(frame(1, channel.number(), 15, returned()));
      channel.sendBytes(frame(2, channel.number(), 14, header(announcedSize)));
      byte[] fragment = frame(3, channel.number(), 100_000, new byte[100_000]);
      try {
        for (int i = 0; i < 10_000; i++) { // 1 GB, if RabbitMQ's client accepted it
          channel.sendBytes(fragment);
        }
      } catch (IllegalStateException e) {
        // Expected: RabbitMQ's client has closed the connection.
      }

      assertThat(lost.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS).kind())
          .isEqualTo(PublishOutcome.Kind.UNKNOWN);
      awaitRecovery(messaging, publisher);
    }
  }

  private static byte[] returned() {
    ByteBuffer method = ByteBuffer.allocate(15);
    method.putShort((short) 60).putShort((short) 50).putShort((short) 312);
    method.put((byte) 2).put("no".getBytes(US_ASCII)); // the reply text
    method.put((byte) 1).put("e".getBytes(US_ASCII));
    return method.put((byte) 3).put("key".getBytes(US_ASCII)).array();
  }

  private static byte[] header(long bodySize) {
    return ByteBuffer.allocate(14)
        .putShort((short) 60)
        .putShort((short) 0)
        .putLong(bodySize)
        .putShort((short) 0)
        .array();
  }

  @Test
  void confirmsForUnknownMessages_areIgnored() throws Exception {
    server.script(Script.SILENCE);
    try (RabbitMessaging messaging = messaging()) {
      Publisher<byte[]> publisher = messaging.publisher("q").timeout(Duration.ofMinutes(10)).open();
      var outcome = publisher.publishAsync(Message.of(new byte[] {1}));
      var sent = server.awaitPublishes(1, TIMEOUT).get(0);
      ServerChannel channel = server.awaitPublisher(TIMEOUT);

      for (int i = 0; i < UNKNOWN_CONFIRMS; i++) {
        channel.ack(1_000_000_000_000L + i, i % 7 == 0);
        channel.nack(2 + i, false);
        channel.returnWithoutHeaders(sent, 312, "NO_ROUTE");
      }
      channel.nack(sent.sequence(), false);

      assertThat(outcome.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS).kind())
          .as("outcome of the message that the server nacked")
          .isEqualTo(PublishOutcome.Kind.NACKED);
      assertThat(count(messaging, "publisher.reconnects")).isZero();
      assertThat(count(messaging, "publisher.in.flight")).isZero();
      assertThat(count(messaging, "publisher.messages")).isOne();
      server.script(Script.CONFIRM);
      assertThat(publish(publisher)).isEqualTo(PublishOutcome.Kind.CONFIRMED);
    }
  }

  /**
   * A real broker never sends more unacknowledged messages than the prefetch allows. So Floatvalve
   * closes the connection if a server sends more.
   */
  @ParameterizedTest
  @ValueSource(strings = {"q", "q.retry"})
  void deliveriesBeyondThePrefetch_closeTheConnection(String queue) throws Exception {
    int many = 200_000;
    try (RabbitMessaging messaging = messaging()) {
      messaging.consumer("q").pull();
      ServerChannel channel = server.awaitConsumer(queue, TIMEOUT);

      try {
        for (int i = 1; i <= many; i++) {
          channel.deliver(
              channel.consumerTag(), i, false, queue, new BasicProperties(), new byte[100]);
        }
      } catch (IllegalStateException e) {
        // Expected: RabbitMQ's client has closed the connection.
      }

      eventually()
          .atMost(TIMEOUT)
          .until(
              () -> events.stream().anyMatch(e -> e.toString().contains("more than the prefetch")));
      assertThat(count(messaging, "consumer.waiting")).isLessThan(many / 10);
    }
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3})
  void serverThatSendsRandomBytes_isReportedInTime(long seed) throws Exception {
    try (RandomBytesServer garbage = new RandomBytesServer(new Random(seed))) {
      MessagingBuilder settings =
          Brokers.builder("amqp://user:s3cret@127.0.0.1:" + garbage.port())
              .connectionFactory(factory -> factory.setConnectionTimeout(2_000))
              .connectionFactory(answersWithin(Duration.ofSeconds(1)));
      long start = System.nanoTime();

      BrokerException e = catchThrowableOfType(BrokerException.class, () -> connectOnce(settings));

      assertThat(e.kind()).isIn(Kind.INVALID, Kind.UNREACHABLE);
      assertThat(e).hasMessageContaining("127.0.0.1:" + garbage.port() + ": ");
      assertThat(e.toString()).doesNotContain("s3cret").hasSizeLessThan(500);
      assertThat(Duration.ofNanos(System.nanoTime() - start)).isLessThan(TIMEOUT);
    }
  }

  @Test
  void serverVersion_isShortened_andControlCharactersAreRemoved() throws Exception {
    server.version("3\u001b[2J\n" + "9".repeat(5_000));
    try (RabbitMessaging messaging = messaging()) {
      eventually().atMost(TIMEOUT).until(() -> !events.isEmpty());

      assertThat(events.get(0).text())
          .contains("999")
          .hasSizeLessThan(200)
          .doesNotContain("\u001b", "\n");
      assertThat(messaging.explain()).doesNotContain("\u001b", "9".repeat(200));
    }
  }

  /** Sends random bytes to each client until it disconnects. */
  private static final class RandomBytesServer implements AutoCloseable {
    private final ServerSocket server = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());

    RandomBytesServer(Random random) throws IOException {
      Threads.start(
          "garbage",
          () -> {
            while (!server.isClosed()) {
              try (Socket client = server.accept()) {
                OutputStream out = client.getOutputStream();
                byte[] bytes = new byte[8_192];
                while (true) {
                  random.nextBytes(bytes);
                  out.write(bytes);
                }
              } catch (IOException e) {
                // Expected: RabbitMQ's client has closed the connection.
              }
            }
          });
    }

    int port() {
      return server.getLocalPort();
    }

    @Override
    public void close() throws IOException {
      server.close();
    }
  }
}
