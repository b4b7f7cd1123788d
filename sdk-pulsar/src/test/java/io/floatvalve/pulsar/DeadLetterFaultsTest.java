package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.backlog;
import static io.floatvalve.pulsar.BrokerFixture.messaging;
import static io.floatvalve.pulsar.BrokerFixture.pulsarClient;
import static io.floatvalve.pulsar.BrokerFixture.send;
import static io.floatvalve.pulsar.PublisherIncidentsTest.stored;
import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.DeadLetter;
import io.floatvalve.DeadLetters;
import io.floatvalve.MessagingException;
import io.floatvalve.testkit.DisruptsBroker;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.FaultProxy.Direction;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.apache.pulsar.client.api.Message;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What a replay or a deletion has counted is gone, also if its broker fails meanwhile. */
@NeedsPulsar(ownProcess = true)
@Timeout(180)
final class DeadLetterFaultsTest {
  private final String namespace = "public/" + BrokerFixture.topic("letters");
  private final String origin = "persistent://" + namespace + "/orders";
  private final String retries = origin + "-s-RETRY";
  private final String dead = origin + "-dead";
  private final String first = dead + "-partition-0";
  private final String second = dead + "-partition-1";
  private final List<String> warnings = new ArrayList<>();
  private final PulsarNode node;

  DeadLetterFaultsTest(PulsarNode node) {
    this.node = node;
    node.rest().createNamespace(namespace);
    // Like a broker with its defaults, this one then stores acknowledgements once a second.
    setPolicy(
        "persistence",
        "{\"bookkeeperEnsemble\":1,\"bookkeeperWriteQuorum\":1,\"bookkeeperAckQuorum\":1,"
            + "\"managedLedgerMaxMarkDeleteRate\":1}");
    createTopic(origin, 0);
  }

  private void setPolicy(String name, String json) {
    node.rest().send("POST", "namespaces/" + namespace + "/" + name, json);
  }

  private void createTopic(String topic, int partitions) {
    if (partitions > 0) {
      node.rest().createPartitionedTopic(topic, partitions);
    }
    node.rest().createSubscription(topic, "s");
  }

  private DeadLetters letters(PulsarMessaging messaging, String topic) {
    return messaging
        .deadLetters(topic)
        .subscription("s")
        .defaultOrigin(origin)
        .listener(
            new DeadLetters.Listener() {
              @Override
              public void warning(String text) {
                warnings.add(text);
              }
            });
  }

  /** Returns a filter that selects all, and runs an action when it has seen this many. */
  private static Predicate<DeadLetter> at(int count, Runnable action) {
    AtomicInteger seen = new AtomicInteger();
    return letter -> {
      if (seen.incrementAndGet() == count) {
        action.run();
      }
      return true;
    };
  }

  private static long remove(DeadLetters letters, boolean replay) {
    return replay ? letters.replay() : letters.delete(each -> {});
  }

  private static int number(byte[] payload) {
    return Integer.parseInt(new String(payload, UTF_8).strip());
  }

  private static List<Integer> numbers(int count, IntPredicate filter) {
    return IntStream.range(0, count).filter(filter).boxed().toList();
  }

  private List<Integer> replayed() throws IOException {
    return stored(node, retries).stream().map(each -> Integer.valueOf(each.strip())).toList();
  }

  /** Returns the first messages that a consumer of Pulsar's client finds. */
  private List<Integer> remaining(int count) throws IOException {
    List<Integer> found = new ArrayList<>();
    try (var plain =
        pulsarClient(node).newConsumer().topic(dead).subscriptionName("s").subscribe()) {
      while (found.size() < count) {
        Message<byte[]> message = plain.receive(30, TimeUnit.SECONDS);
        assertThat(message).as("the message after %s", found).isNotNull();
        found.add(number(message.getData()));
      }
    }
    return found;
  }

  /** Sends numbers that are padded to a size, in chunks if that exceeds {@code chunkBytes}. */
  private void sendLarge(int count, int bytes, int chunkBytes) throws IOException {
    try (var producer =
        pulsarClient(node)
            .newProducer()
            .topic(dead)
            .enableBatching(false)
            .enableChunking(true)
            .chunkMaxMessageSize(chunkBytes)
            .blockIfQueueFull(true)
            .create()) {
      for (int i = 0; i < count; i++) {
        var unused = producer.sendAsync((i + " ".repeat(bytes)).getBytes(UTF_8));
      }
      producer.flush();
    }
  }

  /** Has the effect of a crash at once. The subscription "archive" must have kept the messages. */
  private void forgetAcknowledgements() {
    eventually().until(() -> backlog(node, dead) < node.rest().backlog(dead, "archive"));
    long before = delivered();
    node.rest()
        .send("POST", "persistent/" + namespace + "/orders-dead/subscription/s/resetcursor/1", "");
    eventually().until(() -> delivered() > before);
  }

  private long delivered() {
    return node.rest().topicStats(dead).number("subscriptions", "s", "msgOutCounter");
  }

  /** The partition cannot come back, because the policy forbids the type of its consumer. */
  private void takeAway(String partition) {
    setPolicy("subscriptionTypesEnabled", "[\"Shared\"]");
    node.rest().unloadTopic(partition);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void unloadedTopic_keepsNothingThatWasCounted(boolean replay) throws Exception {
    createTopic(dead, 0);
    send(node, dead, 0, 3_000);
    var due = new CompletableFuture<Boolean>();
    var unloaded = due.thenRunAsync(() -> node.rest().unloadTopic(dead));
    try (PulsarMessaging messaging = messaging(node)) {
      var letters = letters(messaging, dead).filter(at(1_000, () -> due.complete(true)));

      assertThat(remove(letters, replay)).isEqualTo(3_000);
    }

    unloaded.join();
    assertThat(backlog(node, dead)).isZero();
    assertThat(replayed()).isEqualTo(numbers(3_000, each -> replay));
  }

  /** The deletion runs inside the replay, so that one restart serves both. */
  @Test
  @DisruptsBroker
  void killedBroker_keepsNothingThatWasCounted() throws Exception {
    String other = origin + "-other";
    createTopic(dead, 2);
    createTopic(other, 0);
    send(node, first, 0, 100);
    send(node, second, 100, 2_000);
    send(node, other, 0, 2_000);
    Runnable crash =
        () -> {
          node.kill();
          node.restart();
        };
    try (PulsarMessaging messaging = messaging(node)) {
      DeadLetters deletion = letters(messaging, other).filter(at(1_500, crash));
      Runnable delete = () -> assertThat(deletion.delete(each -> {})).isEqualTo(2_000);

      assertThat(letters(messaging, dead).filter(at(1_900, delete)).replay()).isEqualTo(2_000);
    }

    assertThat(List.of(first, second, other)).allMatch(each -> backlog(node, each) == 0);
    assertThat(replayed()).containsAll(numbers(2_000, each -> true));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void forgottenBatchesAndChunks_areRemovedAgain(boolean chunks) throws Exception {
    createTopic(dead, 0);
    node.rest().createSubscription(dead, "archive");
    if (chunks) {
      sendLarge(1_200, 300, 250);
    } else {
      send(node, dead, 0, 1_200, 7);
    }
    try (PulsarMessaging messaging = messaging(node)) {
      var letters = letters(messaging, dead).filter(at(1_100, this::forgetAcknowledgements));

      assertThat(letters.delete(each -> {})).isEqualTo(1_200);
    }

    assertThat(backlog(node, dead)).isZero();
  }

  @Test
  void acknowledgementsForgottenAtTheEnd_areRepeatedOnlyForTheSelected() throws Exception {
    createTopic(dead, 0);
    node.rest().createSubscription(dead, "archive");
    send(node, dead, 0, 100);
    DeadLetters.Listener forgetting =
        new DeadLetters.Listener() {
          private int deleted;

          @Override
          public void deleted() {
            if (++deleted == 50) {
              forgetAcknowledgements();
            }
          }
        };
    try (PulsarMessaging messaging = messaging(node)) {
      var even = letters(messaging, dead).filter(each -> number(each.message().payload()) % 2 == 0);

      assertThat(even.listener(forgetting).delete(each -> {})).isEqualTo(50);
    }

    assertThat(remaining(50)).isEqualTo(numbers(100, each -> each % 2 == 1));
  }

  @Test
  void slowReceipts_areAwaited() throws Exception {
    createTopic(dead, 0);
    send(node, dead, 0, 20);
    try (FaultProxy proxy = node.openProxy();
        PulsarMessaging messaging = messaging(proxy)) {
      Runnable slowDown = () -> proxy.delay(Direction.FROM_BROKER, Duration.ofMillis(2_500));
      DeadLetters.Listener speedingUp =
          new DeadLetters.Listener() {
            @Override
            public void deleted() {
              proxy.delay(Direction.FROM_BROKER, Duration.ZERO);
            }
          };

      assertThat(letters(messaging, dead).listener(speedingUp).delete(each -> {}, slowDown))
          .isEqualTo(20);
    }

    assertThat(backlog(node, dead)).isZero();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @Timeout(25) // less than the wait for a connection
  void interruptOrCloseInAnOutage_endsTheCall(boolean interrupt) throws Exception {
    createTopic(dead, 0);
    send(node, dead, 0, 20);
    try (FaultProxy proxy = node.openProxy();
        PulsarMessaging messaging = messaging(proxy)) {
      Runnable end = interrupt ? Thread.currentThread()::interrupt : messaging::close;
      var cut = new CompletableFuture<Boolean>();
      var ended =
          cut.thenRunAsync(end, CompletableFuture.delayedExecutor(500, TimeUnit.MILLISECONDS));
      Runnable outage =
          () -> {
            proxy.refuse().cut(FaultProxy.Cut.RESET);
            cut.complete(true);
          };

      assertThatThrownBy(() -> letters(messaging, dead).delete(each -> {}, outage))
          .isInstanceOf(MessagingException.class)
          .hasMessageNotContaining("Deleted");

      ended.join();
      assertThat(Thread.interrupted()).isEqualTo(interrupt);
    }

    assertThat(backlog(node, dead)).isEqualTo(20);
  }

  /**
   * The other partition ends with a removed message, so the reader must ask the broker about it.
   */
  @Test
  @Timeout(25) // less than the wait for a connection
  void finishedPartitionThatIsAway_isNotAwaited() throws Exception {
    createTopic(dead, 2);
    send(node, first, 0, 5);
    send(node, second, 5, 2_501);
    try (var plain =
        pulsarClient(node).newConsumer().topic(second).subscriptionName("s").subscribe()) {
      plain.acknowledge(plain.getLastMessageIds().get(0));
    }
    try (PulsarMessaging messaging = messaging(node)) {
      var letters = letters(messaging, dead).filter(at(2_400, () -> takeAway(first)));

      assertThat(letters.replay()).isEqualTo(2_500);
    }

    assertThat(List.of(first, second)).allMatch(each -> backlog(node, each) == 0);
    assertThat(warnings).singleElement().asString().contains(first);
  }

  @Test
  @Timeout(25) // less than the wait for a connection
  void partitionThatAnEarlierCallHasEmptied_isNotAwaited() throws Exception {
    createTopic(dead, 2);
    send(node, first, 0, 5);
    try (PulsarMessaging messaging = messaging(node)) {
      assertThat(letters(messaging, dead).replay()).isEqualTo(5);
      send(node, second, 5, 50);

      assertThat(letters(messaging, dead).filter(at(40, () -> takeAway(first))).replay())
          .isEqualTo(45);
    }

    assertThat(backlog(node, second)).isZero();
    assertThat(warnings).isEmpty();
  }

  @Test
  void filteredReplayOfFortyMegabytes_keepsTheOrder() throws Exception {
    createTopic(dead, 0);
    sendLarge(400, 100_000, 1 << 20);
    try (PulsarMessaging messaging = messaging(node)) {
      var odd = letters(messaging, dead).filter(each -> number(each.message().payload()) % 2 == 1);

      assertThat(odd.replay()).isEqualTo(200);
    }

    assertThat(replayed()).isEqualTo(numbers(400, each -> each % 2 == 1));
    assertThat(remaining(200)).isEqualTo(numbers(400, each -> each % 2 == 0));
    assertThat(backlog(node, dead)).isEqualTo(200);
  }

  @Test
  void replay_slidesItsWindow() throws Exception {
    createTopic(dead, 0);
    send(node, dead, 0, 3_000);
    AtomicInteger read = new AtomicInteger();
    List<Integer> unconfirmed = new ArrayList<>();
    DeadLetters.Listener counting =
        new DeadLetters.Listener() {
          @Override
          public void replayed(String destination) {
            unconfirmed.add(read.get() - unconfirmed.size() - 1);
          }
        };
    try (PulsarMessaging messaging = messaging(node)) {
      var letters = letters(messaging, dead).filter(each -> read.incrementAndGet() > 0);

      assertThat(letters.listener(counting).replay()).isEqualTo(3_000);
    }

    assertThat(unconfirmed.subList(100, 2_900)).allMatch(each -> each > 1 && each <= 1_000);
  }
}
