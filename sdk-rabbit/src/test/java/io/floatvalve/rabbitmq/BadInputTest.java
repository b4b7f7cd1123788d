package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.Brokers.answersWithin;
import static io.floatvalve.rabbitmq.Brokers.connectOnce;
import static io.floatvalve.testkit.Readings.count;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.floatvalve.Codec;
import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Confirmed;
import io.floatvalve.PublishOutcome.NotSent;
import io.floatvalve.Publisher;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Checks that exceptions for invalid input contain the name and the value, but never a password,
 * and that other publishers are not affected.
 */
@NeedsRabbit
@Timeout(60)
class BadInputTest {
  private static final String SECRET = "s3cr3t-word";

  private final RabbitNode node = RabbitNode.shared();
  private final RabbitMessaging messaging =
      RabbitMessaging.builder().uri(node.uri()).maxMessageBytes(1_000).build();

  @AfterEach
  void closeMessaging() {
    messaging.close();
  }

  private static PublishOutcome outcome(Publisher<byte[]> publisher, Message message)
      throws Exception {
    return publisher.publishAsync(message).get(20, TimeUnit.SECONDS);
  }

  @Test
  void invalidMessage_isNotSent_andLaterOnesAreConfirmed() throws Exception {
    Publisher<byte[]> publisher =
        messaging.exchangePublisher("amq.topic", "k", Codec.bytes()).open();
    Publisher<byte[]> otherPublisher =
        messaging.exchangePublisher("amq.fanout", "", Codec.bytes()).open();
    String longText = "x".repeat(256);
    Map<String, Message> invalidMessages = new LinkedHashMap<>();
    invalidMessages.put("routing key", Message.builder(new byte[1]).routingKey(longText).build());
    invalidMessages.put(
        "name of a header", Message.builder(new byte[1]).header(longText, 1).build());
    invalidMessages.put(
        "header 'nan'", Message.builder(new byte[1]).header("nan", Double.NaN).build());
    invalidMessages.put(
        "amq.rabbitmq.reply-to",
        Message.builder(new byte[1]).replyTo("amq.rabbitmq.reply-to").build());
    invalidMessages.put(
        "must fit into a frame",
        Message.builder(new byte[1]).header("h", "x".repeat(140_000)).build());
    invalidMessages.put("message id", Message.builder(new byte[1]).messageId(longText).build());
    invalidMessages.put("1000", Message.of(new byte[1_001]));

    for (var each : invalidMessages.entrySet()) {
      PublishOutcome refused = outcome(publisher, each.getValue());
      assertThat(refused).as(each.getKey()).isInstanceOf(NotSent.class);
      assertThat(((NotSent) refused).detail()).containsIgnoringCase(each.getKey());
      assertThat(((NotSent) refused).isRetryable()).isFalse();
      Message good = Message.builder(new byte[1]).mandatory(false).build();
      assertThat(outcome(publisher, good)).isEqualTo(new Confirmed());
      assertThat(outcome(otherPublisher, good)).isEqualTo(new Confirmed());
    }
    assertThat(count(messaging, "publisher.reconnects")).isZero();
  }

  @Test
  void unsupportedHeaderType_isRefusedByTheBuilder() {
    assertThatThrownBy(() -> Message.builder(new byte[1]).header("h", new Object()))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("'h'")
        .hasMessageContaining("java.lang.Object");
    assertThatThrownBy(() -> Message.of(nullPayload()))
        .isInstanceOf(NullPointerException.class)
        .hasMessage("payload");
  }

  @SuppressWarnings("NullAway") // an application can pass null nevertheless
  private static byte[] nullPayload() {
    return null;
  }

  @Test
  void unknownExchange_doesNotAffectOtherPublishers() throws Exception {
    Publisher<byte[]> otherPublisher =
        messaging.exchangePublisher("amq.fanout", "", Codec.bytes()).open();

    BrokerException e =
        catchThrowableOfType(
            BrokerException.class,
            () -> messaging.exchangePublisher("none-such", "k", Codec.bytes()).open());

    assertThat(e.kind()).isEqualTo(BrokerException.Kind.NOT_FOUND);
    assertThat(e).hasMessageContaining("none-such").hasMessageContaining(":" + node.port());
    assertThat(outcome(otherPublisher, Message.builder(new byte[1]).mandatory(false).build()))
        .isInstanceOf(Confirmed.class);
    assertThat(count(messaging, "publisher.reconnects")).isZero();
  }

  @Test
  void wrongPassword_isNotInTheException() {
    String uri = "amqp://somebody:" + SECRET + "@127.0.0.1:" + node.port();

    BrokerException e =
        catchThrowableOfType(BrokerException.class, () -> connectOnce(Brokers.builder(uri)));

    assertThat(e.kind()).isEqualTo(BrokerException.Kind.REFUSED);
    assertThat(e).hasMessageContaining("127.0.0.1:" + node.port());
    for (Throwable t = e; t != null; t = t.getCause()) {
      assertThat(t.toString()).doesNotContain(SECRET);
    }
  }

  /** RabbitMQ always reports a wrong password. The client only guesses one if the socket closes. */
  @Test
  void connectionLostDuringTheLogin_isNoWrongPassword() throws Exception {
    try (FaultProxy proxy = node.openProxy()) {
      proxy.tap(
          (connection, direction, bytes) -> {
            String sent = StandardCharsets.ISO_8859_1.decode(bytes).toString();
            if (direction == FaultProxy.Direction.TO_BROKER && sent.contains("PLAIN")) {
              proxy.cut(FaultProxy.Cut.RESET);
            }
          });
      MessagingBuilder settings = Brokers.builder("amqp://127.0.0.1:" + proxy.port());

      BrokerException e = catchThrowableOfType(BrokerException.class, () -> connectOnce(settings));

      assertThat(e.kind()).isEqualTo(BrokerException.Kind.UNREACHABLE);
      assertThat(e).hasMessageContaining("the connection was closed during the login");
    }
  }

  @Test
  void exception_namesATooLongPasswordAsPossibleCause() {
    MessagingBuilder settings =
        Brokers.builder("amqp://127.0.0.1:" + node.port()).credentials("guest", SECRET.repeat(600));

    BrokerException e = catchThrowableOfType(BrokerException.class, () -> connectOnce(settings));

    // RabbitMQ 4 accepts a password of this length, and reports only that it is wrong.
    if (node.version().startsWith("3.")) {
      assertThat(e).hasMessageContaining("length of the password, 6600 bytes");
    }
    assertThat(e.toString()).doesNotContain(SECRET);
  }

  @Test
  void closedPort_isReportedAsUnreachable() throws Exception {
    try (Socket closed = closedPort()) {
      int port = closed.getLocalPort();

      BrokerException e =
          catchThrowableOfType(
              BrokerException.class,
              () -> connectOnce(Brokers.builder("amqp://guest:" + SECRET + "@127.0.0.1:" + port)));

      assertThat(e.kind()).isEqualTo(BrokerException.Kind.UNREACHABLE);
      assertThat(e).hasMessageContaining("127.0.0.1:" + port);
      assertThat(e.toString()).doesNotContain(SECRET);
    }
  }

  /** Reserves a port that refuses connections. */
  private static Socket closedPort() throws IOException {
    Socket bound = new Socket();
    bound.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
    return bound;
  }

  @Test
  void silentServer_isReportedAsUnreachable() throws Exception {
    try (ServerSocket silent = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      MessagingBuilder settings =
          Brokers.builder("amqp://127.0.0.1:" + silent.getLocalPort())
              .connectionFactory(factory -> factory.setConnectionTimeout(1_000))
              .connectionFactory(answersWithin(Duration.ofSeconds(1)));
      long start = System.nanoTime();

      BrokerException e = catchThrowableOfType(BrokerException.class, () -> connectOnce(settings));

      assertThat(e.kind()).isEqualTo(BrokerException.Kind.UNREACHABLE);
      assertThat(e).hasMessageContaining(":" + silent.getLocalPort());
      assertThat(Duration.ofNanos(System.nanoTime() - start)).isLessThan(Duration.ofSeconds(20));
    }
  }

  @Test
  void unknownHost_isReportedAsUnreachable() {
    BrokerException e =
        catchThrowableOfType(
            BrokerException.class,
            () -> connectOnce(Brokers.builder("amqp://no-such-host.invalid:5672")));

    assertThat(e.kind()).isEqualTo(BrokerException.Kind.UNREACHABLE);
    assertThat(e).hasMessageContaining("no-such-host.invalid");
  }

  @Test
  void secondAddress_isUsedIfTheFirstFails() throws Exception {
    try (Socket dead = closedPort()) {
      RabbitMessaging.Builder two =
          RabbitMessaging.builder()
              .uri("amqp://guest:guest@127.0.0.1:" + dead.getLocalPort(), node.uri());

      try (RabbitMessaging other = two.build()) {
        Publisher<byte[]> publisher =
            other.exchangePublisher("amq.fanout", "", Codec.bytes()).open();
        assertThat(outcome(publisher, Message.builder(new byte[1]).mandatory(false).build()))
            .isInstanceOf(Confirmed.class);
      }
    }
  }

  @Test
  void exception_containsTheAllowedRange_ifASettingIsOutOfRange() {
    var builder = messaging.publisher("q");

    assertThatThrownBy(() -> builder.maxInFlight(0))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessage("maxInFlight must be from 1 to 1048576, was 0");
    assertThatThrownBy(() -> builder.timeout(Duration.ZERO))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessage("timeout must be from 1 ms to 24 h, was 0 ms");
    assertThatThrownBy(() -> messaging.publisher("")).hasMessage("queue name must not be empty");
  }

  @Test
  void publisher_cannotBeOpenedAfterClose() {
    messaging.close();

    BrokerException e =
        catchThrowableOfType(BrokerException.class, () -> messaging.publisher("q").open());

    assertThat(e.kind()).isEqualTo(BrokerException.Kind.CLOSED);
  }
}
