package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FaultProxy.Direction.FROM_BROKER;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.rabbitmq.client.Consumer;
import com.rabbitmq.client.observation.ObservationCollector;
import io.floatvalve.Delivery;
import io.floatvalve.Event;
import io.floatvalve.Health;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import io.floatvalve.testkit.TestAuthority;
import io.floatvalve.testkit.TlsProxy;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Faults that amqp-client survives with a default that Floatvalve replaces. */
@NeedsRabbit
final class ReplacedDefaultsTest {
  private static final int FRAME_BYTES = 120_000;

  private final RabbitNode node = RabbitNode.shared();
  private final List<Boolean> redelivered = new CopyOnWriteArrayList<>();

  @Test
  void pauseWithinAFrame_keepsTheConnection() throws Exception {
    try (FaultProxy proxy = node.openProxy();
        ConsumerFixture fixture = withHeartbeat(proxy, 4)) {
      stallWithinAFrame(fixture, proxy);
      Thread.sleep(2_500); // the client's read timeout is a quarter of the heartbeat
      proxy.unlimited(FROM_BROKER).unstall();

      eventually().until(() -> !redelivered.isEmpty());
      assertThat(fixture.events).noneMatch(each -> each.type() == Event.Type.CONNECTION_LOST);
      assertThat(redelivered).containsExactly(false);
    }
  }

  @Test
  void lastingSilenceWithinAFrame_isReportedAsMissedHeartbeats() throws Exception {
    try (FaultProxy proxy = node.openProxy();
        ConsumerFixture fixture = withHeartbeat(proxy, 2)) {
      stallWithinAFrame(fixture, proxy);

      eventually().until(() -> fixture.reported(Event.Type.CONNECTION_LOST, "eartbeat"));
      proxy.unlimited(FROM_BROKER).unstall();
      eventually().until(() -> redelivered.contains(true));
    }
  }

  @Test
  void tlsHandshakeThatTakesSixSeconds_succeeds() throws Exception {
    TestAuthority authority = TestAuthority.named("ours");
    List<Socket> sockets = new CopyOnWriteArrayList<>();
    try (TlsProxy tls = TlsProxy.open(authority.context(authority.issue("localhost")), false);
        FaultProxy proxy = FaultProxy.to("127.0.0.1", tls.port()).stall();
        RabbitMessaging messaging =
            RabbitMessaging.builder()
                .uri(
                    node.uri()
                        .replaceFirst("^amqp", "amqps")
                        .replace(node.host() + ":" + node.port(), "localhost:" + proxy.port()))
                .sslContext(authority.context(null))
                .connectionFactory(factory -> factory.setSocketConfigurator(sockets::add))
                .build()) {
      tls.setBrokerAddress(node.host(), node.port());
      var opened =
          CompletableFuture.runAsync(
              () -> messaging.publisher(ConsumerFixture.newName("unused")).open(),
              task -> new Thread(task).start());
      eventually().until(() -> !sockets.isEmpty());
      Thread.sleep(6_000);
      proxy.unstall();

      assertThat(opened).succeedsWithin(ConsumerFixture.TIMEOUT);
      assertThat(sockets.get(0).isClosed()).as("the first attempt has failed").isFalse();
    }
  }

  /** A later acknowledgement with {@code multiple} would include the message. */
  @Test
  void messageWhoseDeliveryThrows_isRedelivered_andOtherConsumersContinue() throws Exception {
    AtomicInteger deliveries = new AtomicInteger();
    var builder = failingDeliveries(() -> deliveries.incrementAndGet() == 5);
    try (ConsumerFixture fixture = new ConsumerFixture(node, builder)) {
      String queue = fixture.queue("classic");
      for (int i = 0; i < 20; i++) {
        fixture.publish(queue, null, new byte[] {(byte) i});
      }
      Set<Byte> handled = ConcurrentHashMap.newKeySet();
      String otherQueue = fixture.queue("classic");
      fixture.publish(otherQueue, null, new byte[1]);
      Delivery<byte[]> ofOther =
          ConsumerFixture.next(fixture.messaging.consumer(otherQueue).pull());

      fixture.messaging.consumer(queue).start(each -> handled.add(each.value()[0]));

      eventually().untilAsserted(() -> assertThat(handled).hasSize(20));
      assertThat(ofOther.ack()).as("its channel is still open").isTrue();
    }
  }

  /** Each new channel would bring the prefetched messages closer to the delivery limit. */
  @ParameterizedTest
  @ValueSource(strings = {"", ".retry"})
  void deliveriesThatKeepThrowing_stopTheConsumer_beforeTheBrokerDropsMessages(String suffix)
      throws Exception {
    try (ConsumerFixture fixture = new ConsumerFixture(node, failingDeliveries(() -> true))) {
      String queue = fixture.queue("quorum", Map.of("x-delivery-limit", 4));

      fixture.messaging.consumer(queue).prefetch(10).start(each -> {});
      fixture.publish(queue + suffix, 0, 20);

      eventually()
          .untilAsserted(
              () -> assertThat(fixture.messaging.explain()).contains("restart the consumer"));
      assertThat(fixture.messaging.health().status()).isEqualTo(Health.Status.DOWN);
      eventually().during(Duration.ofSeconds(2)).until(() -> fixture.ready(queue + suffix) == 20);
      assertThat(fixture.events)
          .filteredOn(each -> each.text().contains("restart the consumer"))
          .singleElement()
          .extracting(Event::text)
          .asString()
          .contains("has stopped")
          .doesNotContain("keeps trying");
    }
  }

  /** An {@link ObservationCollector} can wrap each consumer of RabbitMQ's client. */
  private RabbitMessaging.Builder failingDeliveries(BooleanSupplier fails) {
    ObservationCollector wrapping =
        proxy(
            ObservationCollector.class,
            (self, method, arguments) -> {
              if (!method.getName().equals("basicConsume")) {
                return method.invoke(ObservationCollector.NO_OP, arguments);
              }
              return proxy(
                  Consumer.class,
                  (wrapper, event, values) -> {
                    if (event.getName().equals("handleDelivery") && fails.getAsBoolean()) {
                      throw new IllegalStateException("caused by the test");
                    }
                    return event.invoke(arguments[2], values);
                  });
            });
    return RabbitMessaging.builder()
        .uri(node.uri())
        .connectionFactory(factory -> factory.setObservationCollector(wrapping));
  }

  private static <T> T proxy(Class<T> type, InvocationHandler handler) {
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
  }

  @Test
  void silentAddress_endsARequest_althoughTheConnectionTimeoutIsOff() throws Exception {
    try (ServerSocket silent = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      RabbitBroker broker =
          Brokers.broker(
              Brokers.builder("amqps://127.0.0.1:" + silent.getLocalPort())
                  .connectionFactory(factory -> factory.setConnectionTimeout(0)));
      try {
        assertThatThrownBy(
                () ->
                    broker.connectionsFor("any").first().getFromAnyAddress(Duration.ofMillis(200)))
            .hasMessageContaining("no connection");
      } finally {
        broker.close(Duration.ZERO);
      }
    }
  }

  private ConsumerFixture withHeartbeat(FaultProxy proxy, int seconds) {
    return new ConsumerFixture(
        node,
        ConsumerFixture.through(node, proxy)
            .connectionFactory(factory -> factory.setRequestedHeartbeat(seconds)));
  }

  private void stallWithinAFrame(ConsumerFixture fixture, FaultProxy proxy) throws Exception {
    String queue = fixture.queue("classic");
    fixture.messaging.consumer(queue).start(each -> redelivered.add(each.redelivered()));
    AtomicBoolean stalled = new AtomicBoolean();
    AtomicLong received = new AtomicLong();
    proxy
        .rate(FROM_BROKER, FRAME_BYTES)
        .tap(
            (connection, direction, bytes) -> {
              long before = direction == FROM_BROKER ? received.getAndAdd(bytes.remaining()) : 0;
              if (before > FRAME_BYTES / 10 && !stalled.getAndSet(true)) {
                proxy.stall(FROM_BROKER);
              }
            });
    fixture.publish(queue, null, new byte[FRAME_BYTES]);
    eventually().untilTrue(stalled);
  }
}
