package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.ConsumerFixture.newName;
import static io.floatvalve.rabbitmq.ConsumerFixture.through;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static io.floatvalve.testkit.Readings.count;
import static io.floatvalve.testkit.Readings.findings;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import io.floatvalve.Codec;
import io.floatvalve.Event;
import io.floatvalve.MessagingException;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A declaration or a failure queue that fails stops only what needs it. */
@NeedsRabbit(ownProcess = true)
class TopologyFailuresTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);
  private static RabbitNode node;

  private final String queue = newName("queue");
  private final String exchange = newName("exchange");
  private final Set<String> handled = ConcurrentHashMap.newKeySet();
  private FaultProxy proxy;
  private ConsumerFixture fixture;
  private RabbitMessaging messaging;

  @BeforeAll
  static void startBroker() {
    node =
        RabbitNode.start(
            RabbitNode.sharedProcess().version().startsWith("3.")
                ? List.of()
                : List.of("deprecated_features.permit.transient_nonexcl_queues = false"));
  }

  @AfterAll
  static void stopBroker() {
    node.close();
  }

  @BeforeEach
  void connect() throws IOException {
    proxy = node.openProxy();
    fixture = new ConsumerFixture(node, through(node, proxy));
    messaging = fixture.messaging;
  }

  @AfterEach
  void disconnect() {
    fixture.close();
    proxy.close();
  }

  private RabbitConsumerBuilder<String> consumer() {
    return messaging.consumer(queue, Codec.text()).retryDelays(Duration.ofMillis(100));
  }

  private void beginOutage() {
    proxy.refuse();
    proxy.cut(FaultProxy.Cut.RESET);
  }

  private void assertConsumes(int number) throws Exception {
    fixture.publish(queue, number, number + 1);
    eventually().atMost(TIMEOUT).until(() -> handled.contains(Integer.toString(number)));
  }

  private void awaitFinding(String code, String text) {
    eventually()
        .atMost(TIMEOUT)
        .untilAsserted(
            () ->
                assertThat(messaging.health().findings())
                    .anyMatch(f -> f.code().equals(code) && f.problem().contains(text)));
  }

  private void awaitNoFinding(String code) {
    eventually()
        .atMost(TIMEOUT)
        .untilAsserted(() -> assertThat(findings(messaging)).doesNotContain(code));
  }

  /** The broker logs in the background. So this causes an error, and waits for its line. */
  private List<String> loggedErrorsUpToAMarker() {
    String marker = newName("marker") + "-end";
    assertThatThrownBy(() -> fixture.ready(marker)).hasStackTraceContaining("NOT_FOUND");
    return eventually()
        .until(TopologyFailuresTest::loggedErrors, lines -> lines.toString().contains(marker));
  }

  private static List<String> loggedErrors() throws IOException {
    node.eval("[catch logger_std_h:filesync(H) || H <- logger:get_handler_ids()].");
    try (Stream<Path> files = Files.list(node.folder().resolve("log"))) {
      Path log = files.filter(each -> each.toString().endsWith("localhost.log")).findAny().get();
      return Files.readAllLines(log).stream().filter(line -> line.contains(" caused a ")).toList();
    }
  }

  @Test
  void refusalThatClosesAConnection_throws_andSparesTheConsumers() throws Exception {
    assumeFalse(node.version().startsWith("3."));
    messaging.declare(RabbitQueue.classic(queue));
    consumer().start(d -> handled.add(d.value()));

    assertThatThrownBy(() -> messaging.declare(RabbitQueue.classic(newName("old")).nonDurable()))
        .isInstanceOf(MessagingException.class)
        .hasMessageContainingAll("541", "transient_nonexcl_queues");

    assertConsumes(1);
    assertThat(fixture.reported(Event.Type.CONNECTION_LOST, "")).isFalse();
  }

  @Test
  void deferredRefusalThatClosesAConnection_stopsNoOther() throws Exception {
    assumeFalse(node.version().startsWith("3."));
    String refused = newName("old");
    beginOutage();
    messaging.declare(RabbitQueue.classic(refused).nonDurable());
    messaging.declare(RabbitQueue.classic(queue));
    consumer().start(d -> handled.add(d.value()));

    proxy.accept();

    awaitFinding("declaration-refused", "transient_nonexcl_queues");
    messaging.publisher(queue, Codec.text()).open().publish("one");
    eventually().atMost(TIMEOUT).until(() -> handled.contains("one"));
    messaging.deleteQueue(refused);
    awaitNoFinding("declaration-refused");
  }

  @Test
  void unforeseenConnectionError_closesTheSharedConnectionOnce() throws Exception {
    assumeFalse(node.version().startsWith("3."));
    String quorum = newName("quorum");
    node.eval("rabbit_ra_systems:ensure_ra_system_stopped(quorum_queues).");
    try {
      beginOutage();
      messaging.declare(RabbitQueue.quorum(quorum));
      messaging.declare(RabbitQueue.exclusive(queue));
      proxy.accept();

      awaitFinding("declaration-refused", "541");
      messaging.publisher(queue, Codec.text()).open().publish("ends with the connection");
    } finally {
      node.eval("rabbit_ra_systems:ensure_ra_system_started(quorum_queues).");
    }

    awaitNoFinding("declaration-refused");
    assertThat(fixture.ready(quorum)).isZero();
    assertThat(messaging.readyMessages(queue)).isOne();
  }

  @Test
  void commandWithoutAnAnswer_isSetAside() throws Exception {
    String stuck = fixture.queue("classic");
    String process =
        "amqqueue:get_pid(element(2, rabbit_amqqueue:lookup(rabbit_misc:r(<<\"/\">>, queue, <<\""
            + stuck
            + "\">>))))";
    node.eval("sys:suspend(" + process + ").");
    messaging.deleteQueue(stuck);

    messaging.declare(RabbitQueue.classic(queue));
    consumer().start(d -> handled.add(d.value()));
    messaging.publisher(queue, Codec.text()).open().publish("one");

    eventually().atMost(TIMEOUT).until(() -> handled.contains("one"));
    awaitFinding("declaration-unanswered", stuck);
    node.eval("sys:resume(" + process + ").");
    awaitNoFinding("declaration-unanswered");
  }

  @Test
  void deferredBinding_isCreatedWhenItsExchangeComes_unlessRemoved() throws Exception {
    beginOutage();
    messaging.declare(RabbitQueue.classic(queue).bind(exchange, "removed").bind(exchange, "kept"));
    messaging.unbind(queue, exchange, "removed");
    proxy.accept();
    awaitFinding("declaration-refused", exchange);

    fixture.broker.withChannel(c -> c.exchangeDeclare(exchange, "direct"));

    awaitNoFinding("declaration-refused");
    var publisher = messaging.broadcastPublisher(exchange, "", Codec.text()).open();
    publisher.publish("removed", m -> m.routingKey("removed"));
    publisher.publish("kept", m -> m.routingKey("kept"));
    assertThat(fixture.broker.stored(queue)).containsExactly("kept");
  }

  @Test
  void deletedDeadLetterExchange_doesNotStopAReconnect() throws Exception {
    fixture.broker.withChannel(c -> c.exchangeDeclare(exchange, "fanout"));
    messaging.declare(RabbitQueue.classic(queue));
    consumer().deadLetterExchange(exchange, "").start(d -> handled.add(d.value()));
    beginOutage();
    fixture.broker.withChannel(c -> c.exchangeDelete(exchange));

    proxy.accept();

    assertConsumes(1);
    awaitFinding("dead-letters-refused", exchange);
    fixture.broker.withChannel(c -> c.exchangeDeclare(exchange, "fanout"));
    awaitNoFinding("dead-letters-refused");
  }

  @Test
  void retryQueueThatCannotBeCreated_doesNotStopTheConsumer() throws Exception {
    messaging.declare(RabbitQueue.classic(queue));
    node.ctl("set_vhost_limits", "{\"max-queues\": 1}");
    try {
      consumer()
          .start(
              d -> {
                if (d.attempt() == 1) {
                  throw new IllegalStateException("fails once");
                }
                handled.add(d.value());
              });

      assertConsumes(1);
      awaitFinding("retries-not-read", "limit");
    } finally {
      node.ctl("clear_vhost_limits");
    }
    awaitNoFinding("retries-not-read");
    eventually().untilAsserted(() -> assertThat(fixture.consumers(queue + ".retry")).isOne());
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void waitingRetries_areHandledByAConsumerThatStoresNone(boolean ordered) throws Exception {
    fixture.declare(queue, "quorum", Map.of());
    fixture.publish(queue, 0, 30);
    var earlier =
        consumer()
            .retryDelays(Duration.ofSeconds(3))
            .start(
                d -> {
                  throw new IllegalStateException("fails");
                });
    eventually()
        .atMost(TIMEOUT)
        .until(() -> count(messaging, "consumer.messages", "retried") >= 30);
    earlier.close();

    (ordered
            ? consumer().assumeSingleConsumer().orderedBy(m -> "key")
            : consumer().declareRetryQueues(false))
        .start(d -> handled.add(d.attempt() > 1 ? d.value() : "first attempt"));

    eventually().atMost(TIMEOUT).untilAsserted(() -> assertThat(handled).hasSize(30));
    assertThat(handled).doesNotContain("first attempt");
    fixture.delete(queue + ".retry");
    assertConsumesWithoutRetryQueue();
  }

  private void assertConsumesWithoutRetryQueue() throws Exception {
    fixture.publish(queue, 0, 1);
    eventually()
        .atMost(TIMEOUT)
        .during(Duration.ofSeconds(2))
        .untilAsserted(
            () -> {
              assertThat(handled).contains("first attempt");
              assertThatThrownBy(() -> fixture.ready(queue + ".retry"))
                  .hasStackTraceContaining("NOT_FOUND");
              assertThat(findings(messaging)).doesNotContain("retries-not-read");
            });
  }

  @Test
  void consumerThatStoresNoRetries_leavesAQueueOfOthersAlone() throws Exception {
    fixture.declare(queue, "classic", Map.of());
    fixture.declare(queue + ".retry", "classic", Map.of());
    fixture.publish(queue + ".retry", 0, 1);

    consumer().declareRetryQueues(false).start(d -> handled.add(d.value()));

    assertConsumes(1);
    assertThat(findings(messaging)).doesNotContain("retries-not-read");
    assertThat(fixture.receiveAll(queue + ".retry"))
        .singleElement()
        .matches(each -> !each.getEnvelope().isRedeliver());
  }

  @Test
  void startAndRestart_logNoErrorAtTheBroker() throws Exception {
    int before = loggedErrorsUpToAMarker().size();
    for (int start = 0; start < 2; start++) {
      try (RabbitMessaging service = watch(RabbitMessaging.create(node.uri()))) {
        service.declare(queue);
        service.declare(RabbitQueue.quorum(queue + "2"));
        service.declareExchange(exchange, "fanout");
        service.consumer(queue).deadLetter(queue + ".dead").start(d -> {});
        service.consumer(queue + "2").deadLetterExchange(exchange, "").start(d -> {});
        service.publisher(queue).open().publish(new byte[1]);
      }
    }

    assertThat(loggedErrorsUpToAMarker().stream().skip(before))
        .singleElement()
        .asString()
        .contains("marker");
  }
}
