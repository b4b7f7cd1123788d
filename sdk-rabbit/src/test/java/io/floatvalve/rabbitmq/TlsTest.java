package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.Brokers.broker;
import static io.floatvalve.rabbitmq.Brokers.connectOnce;
import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.floatvalve.Message;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.Broker.PublishRequest;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.internal.spi.PublishLink;
import io.floatvalve.rabbitmq.internal.connection.Threads;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import io.floatvalve.testkit.TestAuthority;
import io.floatvalve.testkit.TestAuthority.Identity;
import io.floatvalve.testkit.TlsProxy;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.InetAddress;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLServerSocket;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/**
 * Connections with TLS: to the broker itself, which requires a client certificate, and through
 * proxies that present other server certificates.
 */
@NeedsRabbit(ownProcess = true)
class TlsTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);
  private static final String S3CRET = "s3cret-of-tls";
  private static final TestAuthority TRUSTED_AUTHORITY = TestAuthority.named("ours");
  private static final TestAuthority UNKNOWN_AUTHORITY = TestAuthority.named("stranger");
  private static final AtomicLong GENERATIONS = new AtomicLong();
  private static RabbitNode node;

  @BeforeAll
  static void startBroker() {
    node = RabbitNode.startWithTls(TRUSTED_AUTHORITY);
  }

  @AfterAll
  static void stopBroker() {
    node.close();
  }

  private static TlsProxy tlsProxy(Identity certificate) {
    TlsProxy tlsProxy = TlsProxy.open(TRUSTED_AUTHORITY.context(certificate), false);
    tlsProxy.setBrokerAddress(node.host(), node.port());
    return tlsProxy;
  }

  private static MessagingBuilder at(int port, SSLContext context) {
    return Brokers.builder("amqps://localhost:" + port).sslContext(context);
  }

  /** Checks that a publisher can connect and receives confirms. */
  private static void assertAccepted(MessagingBuilder settings) throws Exception {
    RabbitBroker broker = broker(settings);
    try {
      RecordingListener recorded = new RecordingListener();
      PublishLink channel =
          broker.openPublish(
              new PublishRequest(
                  Address.queue("no-such-queue"), GENERATIONS.incrementAndGet(), null, TIMEOUT),
              recorded);
      for (int i = 1; i <= 100; i++) {
        channel.send(i, Message.of(new byte[10_000]));
      }
      channel.flush();
      eventually().atMost(TIMEOUT).until(() -> recorded.confirmedUpTo() == 100);
      assertThat(recorded.events).filteredOn(e -> e.startsWith("returned ")).hasSize(100);
      channel.close(TIMEOUT);
    } finally {
      broker.close(TIMEOUT);
    }
  }

  /**
   * Tries to connect, which must fail. Returns the exception, after checking that it contains the
   * address but not the password.
   */
  private static BrokerException refusal(MessagingBuilder settings) {
    BrokerException e =
        catchThrowableOfType(
            BrokerException.class, () -> connectOnce(settings.credentials("guest", S3CRET)));
    assertThat(e).isNotNull();
    assertThat(e).hasMessageContaining(settings.connectionSettings().hosts() + ": ");
    StringWriter trace = new StringWriter();
    e.printStackTrace(new PrintWriter(trace));
    assertThat(trace.toString()).doesNotContain(S3CRET);
    return e;
  }

  @Test
  void trustedCertificate_isAccepted() throws Exception {
    try (TlsProxy tlsProxy = tlsProxy(TRUSTED_AUTHORITY.issue("localhost"))) {
      assertAccepted(at(tlsProxy.port(), TRUSTED_AUTHORITY.context(null)));
    }
  }

  @Test
  void certificateOfAnotherHost_isRefused() throws Exception {
    try (TlsProxy tlsProxy = tlsProxy(TRUSTED_AUTHORITY.issue("elsewhere.test"))) {
      MessagingBuilder settings = at(tlsProxy.port(), TRUSTED_AUTHORITY.context(null));

      BrokerException e = refusal(settings);

      assertThat(e.kind()).isEqualTo(Kind.INVALID);
      assertThat(e).hasMessageContaining("the broker's certificate is for another host");
      assertThat(tlsProxy.clientsThatSentData()).isZero();
    }
  }

  @Test
  void expiredCertificate_isRefused() {
    try (TlsProxy tlsProxy = tlsProxy(TRUSTED_AUTHORITY.issueExpired("localhost"))) {
      BrokerException e = refusal(at(tlsProxy.port(), TRUSTED_AUTHORITY.context(null)));

      assertThat(e.kind()).isEqualTo(Kind.INVALID);
      assertThat(e).hasMessageContaining("the broker's certificate has expired");
      assertThat(tlsProxy.clientsThatSentData()).isZero();
    }
  }

  @Test
  void certificateOfAnUnknownAuthority_isRefused() {
    try (TlsProxy tlsProxy = tlsProxy(UNKNOWN_AUTHORITY.issue("localhost"))) {
      BrokerException e = refusal(at(tlsProxy.port(), TRUSTED_AUTHORITY.context(null)));

      assertThat(e.kind()).isEqualTo(Kind.INVALID);
      assertThat(e).hasMessageContaining("is not signed by a trusted authority");
      assertThat(tlsProxy.clientsThatSentData()).isZero();
    }
  }

  @Test
  void trustedClientCertificate_isAccepted() throws Exception {
    assertAccepted(
        at(node.tlsPort(), TRUSTED_AUTHORITY.context(TRUSTED_AUTHORITY.issue("client"))));
  }

  @Test
  void missingClientCertificate_isReported() {
    BrokerException e = refusal(at(node.tlsPort(), TRUSTED_AUTHORITY.context(null)));

    assertThat(e.kind()).isEqualTo(Kind.INVALID);
    assertThat(e).hasMessageContaining("requires a client certificate");
  }

  /** If the broker resets the connection, the TLS alert with the reason can be lost. */
  @Test
  void missingClientCertificate_isReported_ifTheConnectionIsReset() throws Exception {
    SSLContext context = TRUSTED_AUTHORITY.context(TRUSTED_AUTHORITY.issue("localhost"));
    try (SSLServerSocket server =
        (SSLServerSocket)
            context
                .getServerSocketFactory()
                .createServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
      Threads.start(
          "resets",
          () -> {
            for (int i = 1; !server.isClosed(); i++) {
              server.setNeedClientAuth(i > 3);
              try (SSLSocket client = (SSLSocket) server.accept()) {
                client.startHandshake();
                client.setSoLinger(true, 0); // close() then resets the connection
              } catch (IOException e) {
                // Expected: RabbitMQ's client has no certificate.
              }
            }
          });

      BrokerException e = refusal(at(server.getLocalPort(), TRUSTED_AUTHORITY.context(null)));

      assertThat(e.kind()).isEqualTo(Kind.INVALID);
      assertThat(e).hasMessageContaining("client certificate");
    }
  }

  @Test
  void untrustedClientCertificate_isReported() {
    BrokerException e =
        refusal(at(node.tlsPort(), TRUSTED_AUTHORITY.context(UNKNOWN_AUTHORITY.issue("client"))));

    assertThat(e).hasMessageContaining("client certificate");
    assertThat(e.kind()).isEqualTo(Kind.INVALID);
  }

  @Test
  void tlsConnectionToAPlainPort_isReported() {
    BrokerException e = refusal(at(node.port(), TRUSTED_AUTHORITY.context(null)));

    assertThat(e.kind()).isEqualTo(Kind.INVALID);
    assertThat(e).hasMessageContaining("this port does not use TLS");
  }

  @Test
  void plainConnectionToATlsPort_isReported() {
    BrokerException e = refusal(Brokers.builder("amqp://localhost:" + node.tlsPort()));

    assertThat(e.kind()).isEqualTo(Kind.INVALID);
    assertThat(e).hasMessageContaining("this port uses TLS, use amqps://");
    try (TlsProxy tlsProxy = tlsProxy(TRUSTED_AUTHORITY.issue("localhost"))) {
      refusal(Brokers.builder("amqp://localhost:" + tlsProxy.port()));
    }
  }
}
