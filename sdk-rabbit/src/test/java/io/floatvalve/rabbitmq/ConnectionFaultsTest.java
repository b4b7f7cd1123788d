package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.Brokers.connectOnce;
import static io.floatvalve.rabbitmq.ConsumerFixture.TIMEOUT;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.impl.CredentialsProvider;
import io.floatvalve.Codec;
import io.floatvalve.Publisher;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.rabbitmq.internal.connection.BrokerErrors;
import io.floatvalve.rabbitmq.internal.connection.Threads;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Connection problems caused by the network, a load balancer or the server. */
@NeedsRabbit
@Timeout(120)
class ConnectionFaultsTest {
  private static final int FRAME_HEADER = 7; // bytes
  // The class and method ids of `connection.update-secret`.
  private static final int UPDATE_SECRET = 10 << 16 | 70;

  private final RabbitNode node = RabbitNode.shared();

  private interface FakeServer {
    void serve(Socket socket) throws IOException, InterruptedException;
  }

  private static ServerSocket listen(FakeServer fakeServer) throws IOException {
    ServerSocket server = new ServerSocket(0, 10, InetAddress.getLoopbackAddress());
    Threads.start(
        "peer",
        () -> {
          while (!server.isClosed()) {
            try (Socket socket = server.accept()) {
              fakeServer.serve(socket);
            } catch (IOException | InterruptedException e) {
              // Expected: RabbitMQ's client has closed the connection, or the test has ended.
            }
          }
        });
    return server;
  }

  @Test
  void slowTlsHandshake_timesOut() throws Exception {
    try (ServerSocket server =
        listen(
            socket -> {
              byte[] record = {0x16, 3, 3, 0x3F, (byte) 0xFF, 2, 0, 0x3F, 0};
              for (int i = 0; ; i++) {
                socket.getOutputStream().write(i < record.length ? record[i] : 0);
                Thread.sleep(100);
              }
            })) {
      MessagingBuilder settings =
          Brokers.builder("amqps://127.0.0.1:" + server.getLocalPort())
              .connectionFactory(factory -> factory.setConnectionTimeout(1_000));

      assertThatThrownBy(() -> connectOnce(settings))
          .hasMessageContaining("the TLS handshake took more than 1 s");
    }
  }

  @Test
  void loadBalancerWithoutBroker_isReportedAsUnreachable() throws Exception {
    try (ServerSocket server = listen(socket -> socket.getInputStream().read(new byte[10_000]))) {
      MessagingBuilder settings = Brokers.builder("amqps://127.0.0.1:" + server.getLocalPort());

      BrokerException e = catchThrowableOfType(BrokerException.class, () -> connectOnce(settings));

      assertThat(e.kind()).isEqualTo(BrokerException.Kind.UNREACHABLE);
    }
  }

  @Test
  void mixOfAmqpAndAmqpsAddresses_isRefused() {
    assertThatThrownBy(() -> RabbitMessaging.builder().uri("amqps://a", "amqp://b").build())
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("unencrypted");
  }

  @Test
  void controlCharactersOfTheBroker_areEscaped() {
    String text = "a\nb\u001Bc\u0085d\u009Be\u2028f\u2029g\u202Eh" + Character.toString(0xe0041);

    assertThat(new BrokerErrors.CloseReason(403, text))
        .hasToString("403 a\\nb\\u001bc\\u0085d\\u009be\\u2028f\\u2029g\\u202eh\\ue0041");
  }

  @Test
  void expiringToken_isRenewedOnTheOpenConnection() throws Exception {
    AtomicInteger updates = new AtomicInteger();
    try (FaultProxy proxy = node.openProxy()) {
      proxy.tap(
          (connection, direction, bytes) -> {
            if (direction == FaultProxy.Direction.TO_BROKER
                && bytes.remaining() > FRAME_HEADER + 4
                && bytes.getInt(bytes.position() + FRAME_HEADER) == UPDATE_SECRET) {
              updates.incrementAndGet();
            }
          });
      AtomicInteger refreshed = new AtomicInteger();
      CredentialsProvider provider =
          new CredentialsProvider() {
            @Override
            public String getUsername() {
              return "guest";
            }

            @Override
            public String getPassword() {
              return "guest";
            }

            @Override
            public Duration getTimeBeforeExpiration() {
              return Duration.ofSeconds(2);
            }

            @Override
            public void refresh() {
              refreshed.incrementAndGet();
            }
          };
      try (RabbitMessaging messaging =
          watch(
              RabbitMessaging.builder()
                  .uri(node.uri().replace(":" + node.port(), ":" + proxy.port()))
                  .connectionFactory(factory -> factory.setCredentialsProvider(provider))
                  .build())) {
        messaging.declare(ConsumerFixture.newName("token"));

        eventually().until(() -> updates.get() >= 2);
        assertThat(refreshed.get()).isGreaterThanOrEqualTo(2);
        assertThat(proxy.accepted()).isEqualTo(1);
      }
    }
  }

  @Test
  void unreadableMessage_affectsNoOtherConsumer() throws Exception {
    try (ConsumerFixture fixture = new ConsumerFixture(node);
        FaultProxy proxy = node.openProxy();
        RabbitMessaging messaging =
            watch(
                RabbitMessaging.create(
                    node.uri().replace(":" + node.port(), ":" + proxy.port())))) {
      String poisoned = fixture.queue("classic");
      String healthy = fixture.queue("classic");
      AtomicInteger handled = new AtomicInteger();
      AtomicInteger redelivered = new AtomicInteger();
      messaging.consumer(poisoned).start(d -> {});
      messaging
          .consumer(healthy, Codec.text())
          .start(
              d -> {
                handled.incrementAndGet();
                if (d.redelivered()) {
                  redelivered.incrementAndGet();
                }
              });
      Map<String, Object> nested = new HashMap<>();
      for (int i = 0; i < 33; i++) {
        nested = new HashMap<>(Map.of("in", nested));
      }
      fixture.publish(poisoned, new BasicProperties.Builder().headers(nested).build(), new byte[1]);

      // After three losses of the shared connection, each consumer has its own connection.
      eventually().until(() -> proxy.accepted() > 7);
      Publisher<String> publisher = messaging.publisher(healthy, Codec.text()).open();
      int before = handled.get();
      for (int i = 0; i < 100; i++) {
        publisher.publish("m");
      }
      eventually().until(() -> handled.get() >= before + 100);
      assertThat(redelivered).hasValue(0);
      // after repeated losses, health() reports a consumer for 5 more seconds
      eventually()
          .atMost(TIMEOUT)
          .untilAsserted(
              () ->
                  assertThat(messaging.health().findings())
                      .anySatisfy(f -> assertThat(f.source()).contains(poisoned))
                      .noneSatisfy(f -> assertThat(f.source()).contains(healthy)));
    }
  }
}
