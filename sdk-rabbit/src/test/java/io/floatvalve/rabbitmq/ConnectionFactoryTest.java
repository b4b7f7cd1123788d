package io.floatvalve.rabbitmq;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import com.rabbitmq.client.ConnectionFactory;
import io.floatvalve.MessagingException;
import io.floatvalve.testkit.CapturedLog;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import io.floatvalve.testkit.TestAuthority;
import io.floatvalve.testkit.TlsProxy;
import java.net.InetAddress;
import java.net.Socket;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ForkJoinPool;
import java.util.function.Consumer;
import javax.net.SocketFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** What an application sets through {@code connectionFactory} is honoured, reported or refused. */
@NeedsRabbit
@Timeout(60)
class ConnectionFactoryTest {
  private static final TestAuthority AUTHORITY = TestAuthority.named("ours");
  private static final SSLContext TRUSTING = AUTHORITY.context(null);

  private final RabbitNode node = RabbitNode.shared();

  private static Arguments setting(String name, Consumer<ConnectionFactory> setting) {
    return arguments(name, setting);
  }

  static List<Arguments> tlsSettings() {
    return List.of(
        setting("useSslProtocol", f -> f.useSslProtocol(TRUSTING)),
        setting("setSslContextFactory", f -> f.setSslContextFactory(name -> TRUSTING)),
        setting("setSocketFactory", f -> f.setSocketFactory(TRUSTING.getSocketFactory())));
  }

  static List<Arguments> ignoredSettings() {
    return List.of(
        setting("useNio", f -> f.load(Map.of("rabbitmq.use.nio", "true"))),
        setting("another host or port", f -> f.setHost("localhost")),
        setting("setSharedExecutor", f -> f.setSharedExecutor(ForkJoinPool.commonPool())),
        setting("setExceptionHandler", f -> f.setExceptionHandler(f.getExceptionHandler())),
        setting("setNetworkRecoveryInterval", f -> f.setNetworkRecoveryInterval(1)));
  }

  static List<Arguments> refusedSettings() {
    return List.of(
        setting("netty", ConnectionFactory::netty),
        setting(
            "setSocketFactory after useSslProtocol",
            f -> {
              f.useSslProtocol(TRUSTING);
              f.setSocketFactory(SocketFactory.getDefault());
            }));
  }

  private TlsProxy tlsProxy(String hostInCertificate) {
    TlsProxy proxy = TlsProxy.open(AUTHORITY.context(AUTHORITY.issue(hostInCertificate)), false);
    proxy.setBrokerAddress(node.host(), node.port());
    return proxy;
  }

  private void assertPublishes(String uri, Consumer<ConnectionFactory> setting) throws Exception {
    String queue = ConsumerFixture.newName("factory");
    try (var messaging = RabbitMessaging.builder().uri(uri).connectionFactory(setting).build()) {
      messaging.declare(RabbitQueue.classic(queue));
      messaging.publisher(queue).open().publish(new byte[] {'m'});
    }
    assertThat(new PlainClient(node).stored(queue)).containsExactly("m");
  }

  private static void assertRefused(
      String uri, Consumer<ConnectionFactory> setting, String reason) {
    try (var messaging = RabbitMessaging.builder().uri(uri).connectionFactory(setting).build()) {
      assertThatThrownBy(() -> messaging.publisher("q").open())
          .isInstanceOf(MessagingException.class)
          .hasMessageContaining(reason);
    }
  }

  @ParameterizedTest(name = "{0}")
  @MethodSource("tlsSettings")
  void tls_isUsed_withEitherScheme(String name, Consumer<ConnectionFactory> setting)
      throws Exception {
    try (TlsProxy proxy = tlsProxy("localhost")) {
      assertPublishes("amqp://localhost:" + proxy.port(), setting);
      assertPublishes("amqps://localhost:" + proxy.port(), setting);
    }
  }

  @ParameterizedTest(name = "{0}")
  @MethodSource("tlsSettings")
  void tls_verifiesTheHostName(String name, Consumer<ConnectionFactory> setting) {
    try (TlsProxy proxy = tlsProxy("elsewhere.test")) {
      assertRefused("amqp://localhost:" + proxy.port(), setting, "is for another host");
      assertThat(proxy.clientsThatSentData()).isZero();
    }
  }

  @Test
  void tls_neverFallsBackToPlainText() {
    assertRefused(node.uri(), f -> f.useSslProtocol(TRUSTING), "TLS");
  }

  @ParameterizedTest(name = "{0}")
  @MethodSource("refusedSettings")
  void settingThatCouldWeakenTls_isRefused(String name, Consumer<ConnectionFactory> setting) {
    assertRefused(node.uri(), setting, "connectionFactory does not support " + name);
  }

  @ParameterizedTest(name = "{0}")
  @MethodSource("ignoredSettings")
  void settingWithoutEffect_logsOneWarning(String name, Consumer<ConnectionFactory> setting)
      throws Exception {
    try (CapturedLog log = CapturedLog.start()) {
      assertPublishes(node.uri(), setting);
      assertThat(log.text()).containsOnlyOnce("ignores " + name);
    }
  }

  @Test
  void socketConfigurator_choosesTheTlsVersion() throws Exception {
    List<SSLSocket> sockets = new CopyOnWriteArrayList<>();
    try (TlsProxy proxy = tlsProxy("localhost")) {
      assertPublishes(
          "amqps://localhost:" + proxy.port(),
          f -> {
            f.useSslProtocol(TRUSTING);
            f.setConnectionTimeout(0); // no limit
            f.setSocketConfigurator(
                socket -> {
                  SSLSocket tls = (SSLSocket) socket;
                  tls.setEnabledProtocols(new String[] {"TLSv1.2"});
                  sockets.add(tls);
                });
          });
    }

    assertThat(sockets).extracting(each -> each.getSession().getProtocol()).containsOnly("TLSv1.2");
  }

  @Test
  void socketFactory_createsTheSockets_andTheyAreConfigured() throws Exception {
    RecordingSockets sockets = new RecordingSockets();
    List<Socket> configured = new CopyOnWriteArrayList<>();

    assertPublishes(
        node.uri(),
        f -> {
          f.setSocketFactory(sockets);
          f.setSocketConfigurator(configured::add);
        });

    assertThat(sockets.created).extracting(Socket::getPort).containsOnly(node.port());
    assertThat(configured).hasSameElementsAs(sockets.created);
  }

  @Test
  void threadFactory_createsTheThreadsOfTheClient() throws Exception {
    List<Runnable> tasks = new CopyOnWriteArrayList<>();

    assertPublishes(
        node.uri(),
        f ->
            f.setThreadFactory(
                task -> {
                  tasks.add(task);
                  return new Thread(task);
                }));

    assertThat(tasks).isNotEmpty();
  }

  @Test
  void smallerFrameSize_appliesToPublishers() {
    try (var messaging =
        RabbitMessaging.builder()
            .uri(node.uri())
            .connectionFactory(f -> f.setRequestedFrameMax(16_384))
            .build()) {
      var publisher = messaging.publisher("no-such-queue").open();

      assertThatThrownBy(
              () -> publisher.publish(new byte[1], m -> m.header("h", "x".repeat(20_000))))
          .hasMessageContaining("must fit into a frame");
    }
  }

  private static final class RecordingSockets extends SocketFactory {
    final List<Socket> created = new CopyOnWriteArrayList<>();

    @Override
    public Socket createSocket() {
      Socket socket = new Socket();
      created.add(socket);
      return socket;
    }

    @Override
    public Socket createSocket(String host, int port) {
      throw new AssertionError();
    }

    @Override
    public Socket createSocket(InetAddress host, int port) {
      throw new AssertionError();
    }

    @Override
    public Socket createSocket(String host, int port, InetAddress from, int fromPort) {
      throw new AssertionError();
    }

    @Override
    public Socket createSocket(InetAddress host, int port, InetAddress from, int fromPort) {
      throw new AssertionError();
    }
  }
}
