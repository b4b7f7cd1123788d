package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.Brokers.answersWithin;
import static io.floatvalve.rabbitmq.Brokers.broker;
import static io.floatvalve.rabbitmq.Brokers.connectOnce;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class ConnectingTest {
  private static final String S3CRET = "s3cret";

  private static BrokerException failure(MessagingBuilder settings) {
    BrokerException failure =
        catchThrowableOfType(BrokerException.class, () -> connectOnce(settings));
    StringWriter trace = new StringWriter();
    failure.printStackTrace(new PrintWriter(trace));
    assertThat(trace.toString()).doesNotContain(S3CRET);
    return failure;
  }

  /** Reserves a port that refuses connections. */
  private static Socket closedPort() throws IOException {
    Socket bound = new Socket();
    bound.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
    return bound;
  }

  private static String address(Socket port) {
    return "127.0.0.1:" + port.getLocalPort();
  }

  @Test
  void closedPort_isReportedAsUnreachable() throws IOException {
    try (Socket closed = closedPort()) {
      String address = address(closed);

      BrokerException e = failure(Brokers.builder("amqp://user:" + S3CRET + "@" + address));

      assertThat(e.kind()).isEqualTo(Kind.UNREACHABLE);
      assertThat(e).hasMessage("cannot connect to RabbitMQ at " + address + ": Connection refused");
    }
  }

  @Test
  void unknownHost_isReportedAsUnreachable() {
    BrokerException e = failure(Brokers.builder("amqp://no-such-host.invalid"));

    assertThat(e.kind()).isEqualTo(Kind.UNREACHABLE);
    assertThat(e).hasMessageContaining("no-such-host.invalid:5672: ");
  }

  @Test
  void silentServer_isReportedAsUnreachableAfterTheTimeout() throws IOException {
    try (ServerSocket silent = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      MessagingBuilder settings =
          Brokers.builder("amqp://127.0.0.1:" + silent.getLocalPort())
              .connectionFactory(answersWithin(Duration.ofMillis(200)));
      long start = System.nanoTime();

      BrokerException e = failure(settings);

      assertThat(e.kind()).isEqualTo(Kind.UNREACHABLE);
      assertThat(e).hasMessageEndingWith(": no answer in time");
      assertThat(Duration.ofNanos(System.nanoTime() - start)).isLessThan(Duration.ofSeconds(20));
    }
  }

  @Test
  @NeedsRabbit
  void wrongPassword_isRefused(RabbitNode node) {
    MessagingBuilder settings = Brokers.builder(node.uri()).credentials("guest", S3CRET);

    BrokerException e = failure(settings);

    assertThat(e.kind()).isEqualTo(Kind.REFUSED);
    assertThat(e).hasMessageContaining("127.0.0.1:" + node.port() + ": ACCESS_REFUSED");
  }

  @Test
  @NeedsRabbit
  void unknownVirtualHost_isReportedAsNotFound(RabbitNode node) {
    BrokerException e = failure(Brokers.builder("amqp://127.0.0.1:" + node.port() + "/nowhere"));

    assertThat(e.kind()).isEqualTo(Kind.NOT_FOUND);
    assertThat(e).hasMessageContaining("nowhere");
  }

  @Test
  @NeedsRabbit
  void failureOfTheCredentialsSupplier_isReported(RabbitNode node) {
    MessagingBuilder settings =
        Brokers.builder(node.uri())
            .credentials(
                "guest",
                () -> {
                  throw new IllegalStateException("the password vault is locked");
                });

    BrokerException e = failure(settings);

    assertThat(e.kind()).isEqualTo(Kind.REFUSED);
    assertThat(e).rootCause().hasMessage("the password vault is locked");
  }

  @Test
  @NeedsRabbit
  void secondAddress_isUsedIfTheFirstFails(RabbitNode node) throws IOException {
    try (Socket unusable = closedPort()) {
      String broker = connectOnce(Brokers.builder("amqp://" + address(unusable), node.uri()));

      assertThat(broker).endsWith(" at 127.0.0.1:" + node.port());
    }
  }

  @Test
  void exception_containsEachAddressAndItsFailure() throws IOException {
    try (Socket first = closedPort();
        Socket second = closedPort()) {
      String one = address(first);
      String two = address(second);

      assertThatThrownBy(() -> connectOnce(Brokers.builder("amqp://" + one, "amqp://" + two)))
          .hasMessageContaining(one + ": Connection refused")
          .hasMessageContaining(two + ": Connection refused");
    }
  }
}
