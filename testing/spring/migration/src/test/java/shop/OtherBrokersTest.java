package shop;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.github.fridujo.rabbitmq.mock.MockConnectionFactory;
import io.floatvalve.Codec;
import io.floatvalve.Messaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.FailureReport;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import org.apache.qpid.server.SystemLauncher;
import org.apache.qpid.server.SystemLauncherListener;
import org.apache.qpid.server.model.Port;
import org.apache.qpid.server.model.SystemConfig;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.amqp.core.Queue;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

/** Applications often run their tests on Qpid Broker-J or rabbitmq-mock instead of RabbitMQ. */
@Tag("slow")
@ExtendWith(OutputCaptureExtension.class)
final class OtherBrokersTest {
  private static final List<String> BODIES =
      IntStream.range(0, 1_000).mapToObj(String::valueOf).toList();

  private final List<String> calls = new CopyOnWriteArrayList<>();
  @TempDir private Path folder;

  private static final class Qpid extends SystemLauncherListener.DefaultSystemLauncherListener
      implements AutoCloseable {
    private final SystemLauncher launcher = new SystemLauncher(this);
    private SystemConfig<?> system;

    Qpid(Path folder, String onUnknownArgument) throws Exception {
      var context =
          Map.of(
              "qpid.work_dir",
              folder.toString(),
              "queue.behaviourOnUnknownDeclareArgument",
              onUnknownArgument);
      launcher.startup(
          Map.ofEntries(
              Map.entry("type", "Memory"),
              Map.entry(
                  "initialConfigurationLocation", Qpid.class.getResource("/qpid.json").toString()),
              Map.entry("startupLoggedToSystemOut", false),
              Map.entry("context", context)));
    }

    @Override
    public void onContainerResolve(SystemConfig<?> resolved) {
      system = resolved;
    }

    int port() {
      return system.getContainer().getChildByName(Port.class, "amqp").getBoundPort();
    }

    @Override
    public void close() {
      launcher.shutdown();
    }
  }

  private void assertReceivesAll(ListenerService service) {
    service.withBean(Queue.class, () -> new Queue("orders")).start("orders", calls::add);
    BODIES.forEach(body -> service.template().convertAndSend("orders", body));

    eventually().untilAsserted(() -> assertThat(calls).hasSize(BODIES.size()));
    assertThat(calls).isEqualTo(BODIES);
    eventually().untilAsserted(() -> assertThat(service.health()).startsWith("UP"));
  }

  @Test
  void listenerOnAMock_staysWithSpring_andNothingConnectsToItsAddress(CapturedOutput log)
      throws Exception {
    try (var address =
            ServerSocketChannel.open()
                .bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
        var service = new ListenerService(address.socket().getLocalPort(), true)) {
      address.configureBlocking(false);
      var factory = new CachingConnectionFactory(new MockConnectionFactory());
      factory.setHost("127.0.0.1");
      factory.setPort(address.socket().getLocalPort());

      assertReceivesAll(service.withBean(CachingConnectionFactory.class, () -> factory));

      assertThat(log).contains("stays with Spring", "overrides newConnection");
      assertThat(address.accept()).isNull();
    }
  }

  @Test
  void listenerOnQpid_isSwitched(CapturedOutput log) throws Exception {
    try (var qpid = new Qpid(folder, "FAIL");
        var service = new ListenerService(qpid.port(), true)) {
      assertReceivesAll(service);

      assertThat(service.floatvalveConsumes("orders")).isTrue();
      assertThat(log.toString()).containsOnlyOnce("does not identify itself as RabbitMQ");
      service.container().stop();
      assertThat(service.template().receive("orders")).isNull();
    }
  }

  @Test
  void qpidThatIgnoresUnknownArguments_storesRetriesAndDeadLetters() throws Exception {
    try (var qpid = new Qpid(folder, "IGNORE");
        var service = new ListenerService(qpid.port(), false).start()) {
      Messaging messaging = FailureReport.watch(service.context.getBean(Messaging.class));
      messaging.declare("orders");
      messaging
          .consumer("orders", Codec.text())
          .retryDelays(Duration.ofMillis(10))
          .maxAttempts(2)
          .deadLetter("orders.dead")
          .start(
              delivery -> {
                calls.add(delivery.value() + delivery.attempt());
                delivery.retry();
              });

      messaging.publisher("orders", Codec.text()).open().publish("a");

      var letter =
          eventually().until(() -> service.template().receive("orders.dead"), Objects::nonNull);
      assertThat(letter.getBody()).asString(UTF_8).isEqualTo("a");
      assertThat(calls).containsExactly("a1", "a2");
    }
  }

  @Test
  void deadLetterThatCameThroughAnExchange_isReplayedOnQpid() throws Exception {
    try (var qpid = new Qpid(folder, "IGNORE");
        var service = new ListenerService(qpid.port(), false).start()) {
      var messaging = FailureReport.watch(service.context.getBean(RabbitMessaging.class));
      messaging.declare("orders");
      service.template().execute(channel -> channel.queueBind("orders", "amq.topic", "order.*"));
      service.template().convertAndSend("amq.topic", "order.new", "a");
      var consumer =
          messaging
              .consumer("orders", Codec.text())
              .deadLetter("orders.dead")
              .start(delivery -> delivery.deadLetter("unknown customer"));
      eventually().until(() -> service.template().execute(c -> c.messageCount("orders.dead")) == 1);
      consumer.close();

      assertThat(messaging.deadLetters("orders.dead").replay()).isOne();

      var replayed =
          eventually().until(() -> service.template().receive("orders"), Objects::nonNull);
      assertThat(replayed.getBody()).asString(UTF_8).isEqualTo("a");
    }
  }
}
