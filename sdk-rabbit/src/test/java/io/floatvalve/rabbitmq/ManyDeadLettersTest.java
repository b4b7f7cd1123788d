package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.rabbitmq.client.MessageProperties;
import io.floatvalve.DeadLetter;
import io.floatvalve.DeadLetters;
import io.floatvalve.MessagingException;
import io.floatvalve.RateLimit;
import io.floatvalve.testkit.ChildJvm;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.IntPredicate;
import java.util.function.ToLongFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Calls that read dead letters in batches. The delivery limits come from policies, which the reader
 * cannot see. One of 0 deletes whatever is requeued.
 */
@NeedsRabbit(ownProcess = true)
@Timeout(180)
final class ManyDeadLettersTest {
  private static final int COUNT = 3_000;

  private final ConsumerFixture f;
  private final String origin;

  ManyDeadLettersTest(RabbitNode node) throws Exception {
    f = new ConsumerFixture(node);
    origin = f.queue("classic");
  }

  @AfterEach
  void close() {
    f.close();
  }

  @BeforeAll
  static void setPolicies(RabbitNode node) {
    for (int limit = 0; limit <= 1; limit++) {
      String name = "-limit" + limit + "-";
      node.ctl("set_policy", "limit" + limit, ".*" + name, "{\"delivery-limit\":" + limit + "}");
    }
  }

  private String filled(String type, int deliveryLimit) throws Exception {
    String queue = ConsumerFixture.newName(type.equals("quorum") ? "limit" + deliveryLimit : type);
    f.declare(queue, type, withoutDeliveryLimit(type));
    f.publish(queue, 0, COUNT);
    return queue;
  }

  private DeadLetters letters(RabbitMessaging messaging, String queue) {
    return messaging.deadLetters(queue).defaultOrigin(origin);
  }

  private static int number(DeadLetter letter) {
    return Integer.parseInt(ConsumerFixture.text(letter.message().payload()).strip());
  }

  private static List<Integer> numbers(IntPredicate wanted) {
    return IntStream.range(0, COUNT).filter(wanted).boxed().toList();
  }

  /** Empties a queue with a plain client, once no reader holds its messages. */
  private List<Integer> take(String queue) throws Exception {
    eventually().until(() -> f.consumers(queue) == 0);
    return f.broker.stored(queue).stream().map(String::strip).map(Integer::valueOf).toList();
  }

  private long ready(String queue) {
    return f.messaging.readyMessages(queue);
  }

  @ParameterizedTest
  @ValueSource(strings = {"classic", "quorum"})
  void quickCall_readsAhead(String type) throws Exception {
    String dead = filled(type, 0);

    assertThat(mostUnseenInHand(dead, COUNT)).isBetween(26L, 1_999L);
    assertThat(take(dead)).isEmpty();
  }

  /** Deletes all messages, and returns how many the reader has held beyond the current one. */
  private long mostUnseenInHand(String dead, int count) {
    List<Long> unseen = new ArrayList<>();
    letters(f.messaging, dead)
        .delete(
            each -> {
              if (number(each) % (count / 6) == 0) {
                unseen.add(count - number(each) - 1 - ready(dead));
              }
            });
    return Collections.max(unseen);
  }

  @Test
  void queueWithAVisibleDeliveryLimit_isNotReadAhead() throws Exception {
    String dead = f.queue("quorum", Map.of("x-delivery-limit", 20));
    f.publish(dead, 0, 300);

    assertThat(mostUnseenInHand(dead, 300)).isZero();
  }

  @Test
  void messagesWithADeliveryCount_areNotReadAhead() throws Exception {
    String dead = ConsumerFixture.newName("limit1");
    f.declare(dead, "quorum", withoutDeliveryLimit("quorum"));
    f.publish(dead, 0, 300);
    f.messaging.withChannel(
        channel -> {
          channel.basicConsume(dead, (tag, message) -> {}, tag -> {});
          eventually().until(() -> f.ready(dead) == 0);
          channel.abort();
          return dead;
        });
    eventually().until(() -> ready(dead) == 300);

    assertThat(mostUnseenInHand(dead, 300)).isZero();
  }

  @Test
  void rateLimit_keepsTheBatchesSmall_alsoFarAway() throws Exception {
    String dead = filled("quorum", 0);
    List<Long> unseen = new ArrayList<>();
    try (FaultProxy proxy = f.node.openProxy();
        RabbitMessaging far = ConsumerFixture.through(f.node, proxy).build()) {
      proxy.delay(FaultProxy.Direction.FROM_BROKER, Duration.ofMillis(20));
      letters(far, dead)
          .rateLimit(RateLimit.messagesPerSecond(20))
          .limit(150)
          .filter(each -> unseen.add(COUNT - number(each) - 1 - ready(dead)))
          .replay();
    }

    assertThat(Collections.max(unseen)).isLessThan(60);
  }

  @Test
  void limit_leavesTheOtherMessagesUntouched() throws Exception {
    String dead = filled("quorum", 0);

    assertThat(letters(f.messaging, dead).limit(700).replay()).isEqualTo(700);

    assertThat(take(origin)).isEqualTo(numbers(n -> n < 700));
    assertThat(f.receiveAll(dead))
        .hasSize(COUNT - 700)
        .noneMatch(each -> String.valueOf(each.getProps().getHeaders()).contains("floatvalve"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"classic", "quorum"})
  void filter_keepsTheOthersInTheirOrder(String type) throws Exception {
    String dead = filled(type, 0);
    DeadLetters all = letters(f.messaging, dead);

    assertThat(all.filter(each -> number(each) % 3 == 0).replay()).isEqualTo(COUNT / 3);
    eventually().until(() -> ready(dead) == COUNT / 3 * 2);
    assertThat(all.filter(each -> number(each) % 3 == 1).limit(600).delete(each -> {}))
        .isEqualTo(600);

    List<Integer> left = numbers(n -> n % 3 == 2 || (n % 3 == 1 && n > 1_800));
    eventually().until(() -> ready(dead) >= left.size());
    assertThat(take(origin)).isEqualTo(numbers(n -> n % 3 == 0));
    assertThat(take(dead)).isEqualTo(left);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2})
  void interrupt_losesAndRepeatsNothing_andKeepsTheOrder(int step) throws Exception {
    String dead = filled("quorum", 0);
    DeadLetters interrupting =
        letters(f.messaging, dead)
            .filter(
                each -> {
                  if (number(each) == 500) {
                    Thread.currentThread().interrupt();
                  }
                  return number(each) % step == 0;
                });

    assertThatThrownBy(interrupting::replay).hasMessageContaining("interrupted");

    assertThat(Thread.interrupted()).isTrue();
    IntPredicate replayed = n -> n <= 500 && n % step == 0;
    assertThat(take(origin)).isEqualTo(numbers(replayed));
    assertThat(take(dead)).isEqualTo(numbers(replayed.negate()));
  }

  /** From a distant broker, batches are full from the 342nd message on. */
  @ParameterizedTest
  @ValueSource(strings = {"classic", "quorum"})
  void fullBatches_shareOneConsumer_whichTakesNothingBeyondTheLimit(String type) throws Exception {
    String dead = filled(type, 0);
    f.publish(dead, COUNT, 2 * COUNT);
    List<Long> unseen = new ArrayList<>();

    long replayed =
        fromAfar(
            dead,
            letters ->
                letters
                    .limit(4_700)
                    .filter(
                        each -> {
                          if (number(each) == 2_500) {
                            eventually().until(() -> ready(dead) < 2 * COUNT - 3_500);
                            unseen.add(2 * COUNT - number(each) - 1 - ready(dead));
                          }
                          return true;
                        })
                    .replay());

    assertThat(replayed).isEqualTo(4_700);
    assertThat(unseen).singleElement().matches(count -> count < 2_000);
    assertThat(take(origin)).isEqualTo(IntStream.range(0, 4_700).boxed().toList());
    assertThat(f.receiveAll(dead))
        .hasSize(2 * COUNT - 4_700)
        .noneMatch(each -> each.getEnvelope().isRedeliver())
        .noneMatch(each -> String.valueOf(each.getProps().getHeaders()).contains("floatvalve"));
  }

  @Test
  void messagesThatStayAfterFullBatches_loseNoDelivery_althoughOthersHaveVanished()
      throws Exception {
    String dead = filled("quorum", 0);
    f.publish(dead, COUNT, 2 * COUNT);
    List<Integer> seen = new ArrayList<>();

    fromAfar(
        dead,
        letters ->
            letters
                .filter(
                    each -> {
                      if (number(each) == 1_500) {
                        eventually().until(() -> ready(dead) < COUNT);
                        f.messaging.withChannel(channel -> channel.queuePurge(dead));
                      }
                      return seen.add(number(each))
                          && (number(each) < 1_500 || number(each) % 2 == 0);
                    })
                .replay());

    assertThat(take(dead))
        .hasSizeGreaterThan(500)
        .isEqualTo(seen.stream().filter(n -> n > 1_500 && n % 2 == 1).toList());
  }

  /** The distance makes the reader choose the largest batches, even on a slow machine. */
  private long fromAfar(String dead, ToLongFunction<DeadLetters> call) throws Exception {
    try (FaultProxy proxy = f.node.openProxy();
        RabbitMessaging far = ConsumerFixture.through(f.node, proxy).build()) {
      proxy.delay(FaultProxy.Direction.FROM_BROKER, Duration.ofMillis(100));
      return call.applyAsLong(letters(far, dead));
    }
  }

  @Test
  void lostAcknowledgements_repeatOneBatch() throws Exception {
    String dead = filled("quorum", 1);
    try (FaultProxy proxy = f.node.openProxy();
        RabbitMessaging far = ConsumerFixture.through(f.node, proxy).build()) {
      proxy.delay(FaultProxy.Direction.FROM_BROKER, Duration.ofMillis(100));
      var replay = CompletableFuture.supplyAsync(letters(far, dead)::replay);
      eventually().until(() -> ready(origin) > 500);
      proxy.cut(FaultProxy.Cut.RESET);
      assertThatThrownBy(replay::join).hasCauseInstanceOf(MessagingException.class);
    }
    eventually().until(() -> f.consumers(dead) == 0);

    letters(f.messaging, dead).replay();

    List<Integer> replayed = take(origin);
    assertThat(replayed.stream().distinct()).isEqualTo(numbers(n -> true));
    assertThat(replayed).hasSizeLessThanOrEqualTo(COUNT + 1_000);
    assertThat(take(dead)).isEmpty();
  }

  @Test
  void kill_leavesTheOthersInTheirOrder() throws Exception {
    String dead = filled("quorum", 1);

    assertThat(replayInAProcess(dead, 1_500)).isEqualTo(Replay.HALTED);

    List<Integer> all = new ArrayList<>(take(origin));
    assertThat(all).isNotEmpty();
    all.addAll(take(dead));
    assertThat(all).isEqualTo(numbers(n -> true));
  }

  @ParameterizedTest
  @ValueSource(strings = {"classic", "quorum"})
  void messagesThatTurnLarge_needNoLargeHeap(String type) throws Exception {
    String dead = f.queue(type, withoutDeliveryLimit(type));
    f.publish(dead, 0, 400);
    for (int i = 400; i < 600; i++) {
      f.publish(
          dead, MessageProperties.PERSISTENT_BASIC, (i + " ".repeat(400_000)).getBytes(UTF_8));
    }

    assertThat(replayInAProcess(dead, -1)).isZero();

    assertThat(take(origin)).isEqualTo(numbers(n -> n < 600));
    assertThat(take(dead)).isEmpty();
  }

  /** A batch of the larger messages fits into an eighth of the heap, but two do not. */
  @Test
  @Tag("long")
  void messagesThatGrowAfterFullBatches_areNotRequeued() throws Exception {
    String dead = filled("quorum", 0);
    f.publish(dead, COUNT, 2 * COUNT);
    f.publishPadded(dead, 2 * COUNT, 3 * COUNT, 6_500);

    assertThat(replayInAProcess(dead, -1)).isZero();

    assertThat(take(origin)).hasSize(3 * COUNT).isSorted();
  }

  /** Each of the two pauses is shorter than the time after which messages are released. */
  @Test
  @Tag("long")
  void actionThatTurnsSlowBetweenTwoBatches_releasesBoth() throws Exception {
    String dead = filled("classic", 0);
    f.publish(dead, COUNT, 2 * COUNT);

    Consumer<DeadLetter> slowForAWhile =
        each -> {
          if (number(each) == 1_340 || number(each) == 1_341) {
            new CompletableFuture<>().completeOnTimeout(each, 16, TimeUnit.SECONDS).join();
          } else if (number(each) == 1_342) {
            eventually().until(() -> ready(dead) >= 2 * COUNT - 1_344);
            throw new IllegalStateException("enough");
          }
        };

    assertThatThrownBy(() -> fromAfar(dead, letters -> letters.delete(slowForAWhile)))
        .hasMessage("enough");

    assertThat(take(dead)).isEqualTo(IntStream.range(1_342, 2 * COUNT).boxed().toList());
  }

  private Map<String, Object> withoutDeliveryLimit(String type) {
    return type.equals("quorum") && !f.node.version().startsWith("3.")
        ? Map.of("x-delivery-limit", -1)
        : Map.of();
  }

  private int replayInAProcess(String dead, int haltAt) throws Exception {
    return ChildJvm.of(Replay.class, f.node.uri(), dead, origin, Integer.toString(haltAt))
        .options("-Xmx64m", "-XX:+ExitOnOutOfMemoryError")
        .start()
        .waitFor();
  }

  static final class Replay {
    static final int HALTED = 9;

    private Replay() {}

    public static void main(String[] args) {
      try (RabbitMessaging messaging = RabbitMessaging.create(args[0])) {
        messaging
            .deadLetters(args[1])
            .defaultOrigin(args[2])
            .filter(
                each -> {
                  if (number(each) == Integer.parseInt(args[3])) {
                    Runtime.getRuntime().halt(HALTED);
                  }
                  return true;
                })
            .replay();
      }
    }
  }

  /** Both types run at once, because the action must take more than 30 seconds. */
  @Test
  void actionThatTurnsSlow_releasesWhatWasReadAhead() throws Exception {
    boolean requeueCounts = !f.node.version().matches("4\\.[3-9].*");
    List<String> queues = List.of(filled("quorum", requeueCounts ? 1 : 0), filled("classic", 0));

    List<CompletableFuture<Void>> calls =
        queues.stream()
            .map(
                each ->
                    CompletableFuture.runAsync(
                        () -> listSlowly(each), task -> new Thread(task).start()))
            .toList();

    calls.forEach(CompletableFuture::join);
    for (String queue : queues) {
      eventually().until(() -> ready(queue) == COUNT);
      assertThat(take(queue)).isEqualTo(numbers(n -> true));
    }
  }

  private void listSlowly(String queue) {
    List<Integer> listed = new ArrayList<>();
    letters(f.messaging, queue)
        .forEach(
            each -> {
              listed.add(number(each));
              if (number(each) == 400) {
                new CompletableFuture<>().completeOnTimeout(each, 31, TimeUnit.SECONDS).join();
              } else if (number(each) == 401) {
                eventually().until(() -> ready(queue) >= COUNT - 402);
              }
            });
    assertThat(listed).isEqualTo(numbers(n -> true));
  }

  @Test
  void messagesThatVanishMeanwhile_costNoOtherADelivery() throws Exception {
    String dead = filled("quorum", 0);

    letters(f.messaging, dead)
        .forEach(
            each -> {
              if (number(each) == 0) {
                removeFirst(dead, 800);
              }
            });

    assertThat(take(dead)).isEqualTo(numbers(n -> n == 0 || n > 800));
  }

  /** A classic queue counts expired messages until they reach its front. */
  @Test
  @Timeout(25)
  void batchThatGetsFewerMessagesThanCounted_doesNotWaitForTheTimeout() throws Exception {
    String dead = f.queue("classic");
    var expiring = MessageProperties.PERSISTENT_BASIC.builder().expiration("1").build();
    for (int i = 0; i < 600; i += 50) {
      f.publish(dead, i, i + 50);
      f.publish(dead, expiring, "-1".getBytes(UTF_8));
    }
    assertThat(ready(dead)).isEqualTo(612);
    List<Integer> listed = new ArrayList<>();

    letters(f.messaging, dead).forEach(each -> listed.add(number(each)));

    assertThat(listed).isEqualTo(numbers(n -> n < 600));
  }

  private void removeFirst(String queue, int count) {
    f.messaging.withChannel(
        channel -> {
          for (int i = 0; i < count; i++) {
            channel.basicGet(queue, true);
          }
          return count;
        });
  }

  @Test
  void autoDeleteQueue_outlivesAListing() throws Exception {
    String dead = ConsumerFixture.newName("auto-delete");
    f.broker.withChannel(
        channel ->
            channel.queueDeclare(dead, true, false, true, Map.of("x-queue-type", "classic")));
    f.publish(dead, 0, 100);

    assertThat(letters(f.messaging, dead).forEach(each -> {})).isEqualTo(100);

    eventually().until(() -> ready(dead) == 100);
    assertThat(take(dead)).isEqualTo(numbers(n -> n < 100));
  }
}
