package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.ConsumerFixture.newName;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import io.floatvalve.Codec;
import io.floatvalve.DeadLetters;
import io.floatvalve.MessagingException;
import io.floatvalve.testkit.AmqpTap;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Queues that others have declared, and whose names make the broker's errors too long. RabbitMQ 4
 * closes the connection if such an error has letters outside ASCII.
 */
@NeedsRabbit(ownProcess = true)
final class LongNamesTest {
  private static final String USERS = "rabbit_auth_backend_internal";
  private static final String CHINESE = "订".repeat(19);
  private static final String ONE_UMLAUT = "ä" + "a".repeat(54);

  private final RabbitNode node = RabbitNode.sharedProcess();
  private final String user = newName("user");
  private final FaultProxy proxy = node.openProxy();
  private final AmqpTap frames = AmqpTap.on(proxy);
  private final Set<String> handled = ConcurrentHashMap.newKeySet();
  private String virtualHost;
  private Connection plain;
  private Channel channel;
  private RabbitMessaging messaging;

  LongNamesTest() throws IOException {}

  /** Each test has a virtual host, with a short name, because that is a part of each error. */
  private void connect(String prefixOfHost) throws Exception {
    virtualHost = prefixOfHost + user.substring(user.lastIndexOf('-') + 1);
    node.callErlang(USERS, "add_user", user, "secret", "test");
    node.eval(
        """
        ok = rabbit_vhost:add(%1$s, <<"test">>),
        [ok = %2$s:set_permissions(U, %1$s, <<".*">>, <<".*">>, <<".*">>, <<"test">>)
          || U <- [<<"guest">>, <<"%3$s">>]].
        """
            .formatted(virtualHostInErlang(), USERS, user));
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(node.uri());
    factory.setVirtualHost(virtualHost);
    plain = factory.newConnection();
    channel = plain.createChannel();
    messaging =
        watch(
            ConsumerFixture.through(node, proxy)
                .credentials(user, "secret")
                .virtualHost(virtualHost)
                .build());
    messaging.requireConnection(ConsumerFixture.TIMEOUT);
  }

  private String virtualHostInErlang() {
    byte[] bytes = virtualHost.getBytes(StandardCharsets.UTF_8);
    return "base64:decode(\"" + Base64.getEncoder().encodeToString(bytes) + "\")";
  }

  @AfterEach
  void disconnect() {
    messaging.close();
    plain.abort();
    proxy.close();
    node.eval("rabbit_vhost:delete(" + virtualHostInErlang() + ", <<\"test\">>).");
  }

  private void declare(String queue, String type, String deadLetterKey) throws IOException {
    channel.queueDeclare(
        queue,
        true,
        false,
        false,
        Map.of(
            "x-queue-type",
            type,
            "x-single-active-consumer",
            true,
            "x-dead-letter-exchange",
            "dlx",
            "x-dead-letter-routing-key",
            deadLetterKey));
  }

  private void consume(String queue, boolean ordered) {
    var builder = messaging.consumer(queue, Codec.text());
    (ordered ? builder.ordered() : builder.concurrency(16))
        .start(delivery -> handled.add(delivery.value()));
  }

  private void assertReceives(List<String> queues) throws IOException {
    List<String> sent = new ArrayList<>();
    for (String queue : queues) {
      String text = newName("message");
      channel.basicPublish("", queue, null, text.getBytes(StandardCharsets.UTF_8));
      sent.add(text);
    }
    eventually().untilAsserted(() -> assertThat(handled).containsAll(sent));
  }

  private long connectionsThatDelivered() {
    return frames.methods("basic.deliver").stream()
        .map(AmqpTap.Event::connection)
        .distinct()
        .count();
  }

  private void startNeighbour() throws IOException {
    declare("neighbour", "classic", "dead");
    consume("neighbour", false);
    assertReceives(List.of("neighbour"));
  }

  /** With {@code ordered}, the start needs all answers of the broker. */
  static Stream<Arguments> names() {
    String ascii = "a".repeat(60);
    return Stream.of(
        Arguments.of("v", "classic", CHINESE, CHINESE + ".dead", true),
        Arguments.of("v", "quorum", ONE_UMLAUT, ONE_UMLAUT + ".dead", true),
        Arguments.of("v", "quorum", "订".repeat(40), "订".repeat(40), false),
        Arguments.of("v", "classic", "订".repeat(65), "dead", false),
        Arguments.of("büro", "classic", "a".repeat(52), "a".repeat(57), true),
        Arguments.of("v", "classic", ascii, ascii + ".dead", true),
        Arguments.of("v", "quorum", ascii, "1234567890".repeat(6), true));
  }

  @ParameterizedTest(name = "{index}: {1}")
  @MethodSource("names")
  void consumer_works_andDisturbsNoOther(
      String host, String type, String queue, String key, boolean ordered) throws Exception {
    connect(host);
    startNeighbour();
    declare(queue, type, key);

    consume(queue, ordered);

    assertReceives(List.of(queue, "neighbour"));
    assertThat(connectionsThatDelivered()).isOne();
  }

  @Test
  void umlautsThatTheBrokerCutsOff_disturbNobody() throws Exception {
    connect("v");
    startNeighbour();
    declare("orders", "classic", "a".repeat(110) + "äöü".repeat(4));

    consume("orders", false);
    assertThatThrownBy(() -> consume("orders", true)).hasMessageContaining("too long");

    assertReceives(List.of("orders", "neighbour"));
    assertThat(connectionsThatDelivered()).isOne();
  }

  @Test
  void argumentsThatNoNameReveals_closeTheConnectionOnlyOnce() throws Exception {
    connect("v");
    startNeighbour();
    List<String> queues = List.of("first", "second", "third");

    for (String queue : queues) {
      declare(queue, "classic", "订".repeat(36));
      consume(queue, true);
    }

    assertReceives(queues);
    assertThat(connectionsThatDelivered()).isLessThanOrEqualTo(2);
  }

  @Test
  void declare_acceptsAnExistingQueue_andRejectsOtherSettings() throws Exception {
    connect("v");
    startNeighbour();
    String queue = "订".repeat(45);
    declare(queue, "quorum", "dead");

    messaging.declare(queue);
    assertThatThrownBy(() -> messaging.declare(RabbitQueue.quorum(queue)))
        .isInstanceOf(MessagingException.class);

    assertReceives(List.of("neighbour"));
    assertThat(connectionsThatDelivered()).isOne();
  }

  @Test
  void replay_reachesTheQueue_alsoBesideAnotherReader() throws Exception {
    connect("v");
    String dead = CHINESE + ".dead";
    declare(CHINESE, "classic", dead);
    var consumer =
        messaging
            .consumer(CHINESE)
            .concurrency(16)
            .deadLetter(dead)
            .start(d -> d.deadLetter("bad"));
    channel.basicPublish("", CHINESE, null, new byte[1]);
    eventually().until(() -> channel.messageCount(dead) == 1);
    consumer.close();
    channel.queueDeclare(dead + ".floatvalve-reader", false, true, false, null);
    List<String> warnings = new ArrayList<>();

    long replayed =
        messaging
            .deadLetters(dead)
            .listener(
                new DeadLetters.Listener() {
                  @Override
                  public void warning(String text) {
                    warnings.add(text);
                  }
                })
            .replay();

    assertThat(replayed).isOne();
    assertThat(channel.messageCount(CHINESE)).isOne();
    assertThat(warnings).anyMatch(text -> text.contains("Another call is reading"));
  }

  @ParameterizedTest(name = "{index}")
  @ValueSource(strings = {"aufträge", "订单订单订单订单订单订单订单", "订单订单订单订单订单订单订单订单订单订"})
  void userWithTwoConnections_consumesInOrder(String queue) throws Exception {
    connect("v");
    node.callErlang(USERS, "set_user_limits", user, "{\"max-connections\": 2}", "test");
    declare(queue, "classic", queue + ".dead");
    var publisher = messaging.publisher(queue, Codec.text()).open();

    consume(queue, true);

    publisher.publish("through both connections");
    eventually().until(() -> handled.contains("through both connections"));
  }

  @Test
  void questions_leaveTheLastConnectionToOthers() throws Exception {
    connect("v");
    node.callErlang(USERS, "set_user_limits", user, "{\"max-connections\": 2}", "test");
    String queue = "订".repeat(15);
    declare(queue, "classic", "dead");
    AtomicBoolean asking = new AtomicBoolean(true);
    CompletableFuture<Void> questions =
        CompletableFuture.runAsync(
            () -> {
              for (int i = 0; i < 1_000 && asking.get(); i++) { // as in the start of a service
                messaging.declare(queue);
                LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(50));
              }
            });
    try {
      eventually()
          .until(() -> !frames.methods("queue.declare").isEmpty() && proxy.connections() == 2);

      messaging.publisher(queue, Codec.text()).open().publish("needs the second connection");
    } finally {
      asking.set(false);
    }

    questions.get();
    assertThat(channel.messageCount(queue)).isOne();
  }

  @Test
  void manyQueues_shareTheirConnections_alsoAfterACut() throws Exception {
    connect("v");
    List<String> queues = IntStream.range(0, 40).mapToObj(i -> "订".repeat(16) + i).toList();
    for (String queue : queues) {
      declare(queue, "classic", "dead");
      consume(queue, true);
    }
    assertReceives(queues);
    int before = proxy.accepted();

    proxy.cut(FaultProxy.Cut.RESET);

    assertReceives(queues);
    assertThat(connectionsThatDelivered()).isEqualTo(2);
    assertThat(proxy.accepted() - before).isLessThan(10);
    eventually().until(() -> proxy.connections() == 1);
  }
}
