package io.floatvalve.testkit.contract;

import static io.floatvalve.testkit.Readings.findings;
import static io.floatvalve.testkit.contract.Waits.eventually;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Event;
import io.floatvalve.Health;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * With {@code backOffOn}, a consumer waits out an outage, and speeds up again as its dependency
 * recovers. How many calls fail depends on scheduling, so {@code BackOffTest} bounds that in
 * simulated time.
 */
interface BackOffContract {

  @ParameterizedTest
  @EnumSource
  @AllBrokerVersions
  default void outageFromTheStart_costsNoAttempt(HandlerKind kind, Fixture fixture)
      throws Exception {
    List<Message> messages = TestMessages.alternatingKeys(20, 20);
    fixture.publish(messages);
    Database database = new Database();
    database.down = true;

    MessageConsumer consumer = kind.start(Database.consumer(fixture), database::insert);

    fixture.waitUntil(() -> !fixture.events(Event.Type.BACKING_OFF).isEmpty());
    eventually(
        () -> {
          assertThat(fixture.consumerMetrics().handlerLimit()).isOne();
          assertThat(findings(fixture.messaging())).containsExactly("backing-off");
          assertThat(fixture.messaging().health().status()).isEqualTo(Health.Status.DEGRADED);
          assertThat(fixture.messaging().explain()).contains("is down, so 1 of");
        });
    database.down = false;
    fixture.awaitAcknowledged(400);
    database.assertStoredOnce(messages);
    if (kind.keepsOrder()) {
      database.assertKeyOrder();
    }
    assertThat(fixture.consumerMetrics().reconnects()).isZero();
    fixture.closeAndAssertAllAcknowledged(consumer);
  }

  @Test
  default void outage_survivesPauseAndClose(Fixture fixture) throws Exception {
    fixture.publish("a", 200);
    Database database = new Database();
    database.down = true;
    MessageConsumer first = HandlerKind.PLAIN.start(Database.consumer(fixture), database::insert);
    fixture.waitUntil(() -> fixture.consumerMetrics().handlerLimit() == 1);

    first.close();

    MessageConsumer second = HandlerKind.PLAIN.start(Database.consumer(fixture), database::insert);
    fixture.waitUntil(() -> findings(fixture.messaging()).contains("backing-off"));
    assertThat(second.pause(Waits.LIMIT)).isTrue();
    database.down = false;
    second.resume();

    fixture.awaitAcknowledged(200);
    fixture.waitUntil(() -> fixture.events(Event.Type.BACK_OFF_ENDED).size() == 1);
    fixture.waitUntil(() -> fixture.consumerMetrics().handlerLimit() == 4);
    database.assertStoredOnce(TestMessages.messages("a", 200));
    fixture.closeAndAssertAllAcknowledged(second);
  }

  @Test
  default void overload_losesNoMessage(Fixture fixture) throws Exception {
    fixture.publish("a", 1_000);
    Database database = new Database();
    Semaphore connections = new Semaphore(4);
    CountDownLatch overloaded = fixture.latch();

    MessageConsumer consumer =
        Database.consumer(fixture)
            .concurrency(64)
            .maxAttempts(5)
            .retryDelays(Duration.ofMillis(10))
            .start(
                delivery -> {
                  if (!connections.tryAcquire()) {
                    overloaded.countDown();
                    throw database.refuse();
                  }
                  overloaded.await();
                  Thread.sleep(5);
                  connections.release();
                  database.insert(List.of(delivery));
                });

    fixture.awaitAcknowledged(1_000);
    database.assertStoredOnce(TestMessages.messages("a", 1_000));
    fixture.closeAndAssertAllAcknowledged(consumer);
  }

  @Test
  default void partlyRefusedBatches_keepTheKeyOrder(Fixture fixture) throws Exception {
    List<Message> messages = TestMessages.alternatingKeys(4, 15);
    fixture.publish(messages);
    Database database = new Database();

    MessageConsumer consumer =
        HandlerKind.KEYED_BATCH.start(
            Database.consumer(fixture),
            batch -> {
              if (batch.size() > 1) {
                throw new IllegalStateException("take the batch apart");
              }
              if (TestMessages.number(batch.get(0).value()) % 10 == 2
                  && !batch.get(0).redelivered()) {
                throw database.refuse();
              }
              database.insert(batch);
            });

    fixture.awaitAcknowledged(60);
    assertThat(database.refusals).hasValue(8);
    database.assertStoredOnce(messages);
    database.assertKeyOrder();
    fixture.closeAndAssertAllAcknowledged(consumer);
  }

  @Test
  default void refusedMessagesInTheOnlyBatch_blockNoOthers(Fixture fixture) throws Exception {
    fixture.publish("bad", 3);
    fixture.publish("a", 2);
    Database database = new Database();

    Database.consumer(fixture)
        .concurrency(1)
        .prefetch(5)
        .startBatch(5, Duration.ofSeconds(1), database::insert);

    fixture.awaitAcknowledged(2);
    database.assertStoredOnce(TestMessages.messages("a", 2));
  }

  @Test
  default void outageFailure_usesNoAttemptByDefault_evenIfAllOthersSucceed(Fixture fixture)
      throws Exception {
    fixture.publish("bad", 1);
    fixture.publish("a", 20);
    Database database = new Database();
    var builder = fixture.consumer().concurrency(1).maxAttempts(1).backOffOn(IOException.class);

    HandlerKind.PLAIN.start(builder.retryDelays(Duration.ofMillis(50)), database::insert);

    fixture.awaitAcknowledged(20);
    int before = database.refusals.get();
    fixture.waitUntil(() -> database.refusals.get() >= Math.max(3, before + 1));
    assertThat(fixture.deadLetters()).isEmpty();
  }

  @Test
  default void outageFailure_usesAnAttemptAfterMaxOutage(Fixture fixture) throws Exception {
    fixture.publish("bad", 1);
    var builder = Database.consumer(fixture).maxOutage(Duration.ofMillis(20));

    HandlerKind.PLAIN.start(builder.retryDelays(Duration.ofMillis(50)), new Database()::insert);

    fixture.awaitDeadLettered(1);
    assertThat(fixture.deadLetters())
        .extracting(each -> TestMessages.text(each.message()))
        .containsExactly("bad-0");
  }

  @ParameterizedTest
  @EnumSource(names = {"PLAIN", "BY_KEY"})
  default void messagesThatNeedNoCall_doNotHideTheOutage(HandlerKind kind, Fixture fixture)
      throws Exception {
    fixture.publish(
        IntStream.range(0, 10)
            .mapToObj(i -> TestMessages.message(i == 6 || i == 9 ? "skip" : "key" + i, i))
            .toList());
    Database database = new Database();
    database.down = true;
    MessageConsumer consumer =
        kind.start(
            Database.consumer(fixture).concurrency(1).retryDelays(Duration.ofMillis(50)),
            batch -> {
              if (!batch.get(0).value().startsWith("skip")) {
                database.insert(batch);
              }
            });

    fixture.awaitAcknowledged(2);
    int before = database.refusals.get();
    fixture.waitUntil(() -> database.refusals.get() >= before + 2);
    database.down = false;

    fixture.awaitAcknowledged(10);
    assertThat(fixture.deadLetters()).isEmpty();
    fixture.closeAndAssertAllAcknowledged(consumer);
  }

  @ParameterizedTest
  @EnumSource(names = {"PLAIN", "BATCH"})
  default void brokenConsumer_leavesAllToAHealthyOne_andWorksAgainLater(
      HandlerKind kind, Fixture fixture) throws Exception {
    fixture.publish("a", 300);
    Database unreachable = new Database();
    unreachable.down = true;
    MessageConsumer broken =
        kind.start(Database.consumer(fixture).name("broken"), unreachable::insert);
    fixture.waitUntil(() -> findings(fixture.messaging()).contains("backing-off"));

    Database database = new Database();
    Set<Integer> attempts = ConcurrentHashMap.newKeySet();
    MessageConsumer healthy =
        kind.start(
            Database.consumer(fixture).name("healthy"),
            batch -> {
              batch.forEach(each -> attempts.add(each.attempt()));
              database.insert(batch);
            });

    fixture.awaitAcknowledged(300);
    database.assertStoredOnce(TestMessages.messages("a", 300));
    assertThat(attempts).containsExactly(1);
    healthy.close();
    unreachable.down = false;
    fixture.publish("later", 100);
    fixture.waitUntil(() -> unreachable.rows.size() == 100);
    unreachable.assertStoredOnce(TestMessages.messages("later", 100));
    fixture.closeAndAssertAllAcknowledged(broken);
  }

  @ParameterizedTest
  @EnumSource
  default void retryAfterOfARefusal_pausesAllCalls_andUsesNoAttempt(
      HandlerKind kind, Fixture fixture) throws Exception {
    Duration wait = Duration.ofMillis(1_500);
    fixture.publish("a", 30);
    Database database = new Database();
    AtomicReference<@Nullable Instant> refusedAt = new AtomicReference<>();
    Queue<Instant> laterCalls = new ConcurrentLinkedQueue<>();
    MessageConsumer consumer =
        kind.start(
            Database.consumer(fixture).concurrency(1),
            batch -> {
              if (refusedAt.compareAndSet(null, Instant.now())) {
                batch.get(0).retryAfter(wait);
                throw database.refuse();
              }
              laterCalls.add(Instant.now());
              database.insert(batch);
            });

    fixture.awaitAcknowledged(30);
    assertThat(laterCalls.element()).isAfterOrEqualTo(requireNonNull(refusedAt.get()).plus(wait));
    database.assertStoredOnce(TestMessages.messages("a", 30));
    if (kind.keepsOrder()) {
      database.assertKeyOrder();
    }
    fixture.closeAndAssertAllAcknowledged(consumer);
  }
}
