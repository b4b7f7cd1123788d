package io.floatvalve.testkit.contract;

import static io.floatvalve.testkit.Readings.findings;
import static io.floatvalve.testkit.contract.Waits.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Event;
import io.floatvalve.Health;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * With {@code backOffOn}, a consumer waits out an outage, and finds the load that its dependency
 * takes.
 */
interface BackOffContract {

  @ParameterizedTest
  @EnumSource
  default void outageFromTheStart_costsFewCallsAndNoAttempt(HandlerKind kind, Fixture fixture)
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
    assertThat(database.refusals).hasValueLessThan(60);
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
    fixture.awaitUnacknowledged(200);
    MessageConsumer second = HandlerKind.PLAIN.start(Database.consumer(fixture), database::insert);
    fixture.waitUntil(() -> findings(fixture.messaging()).contains("backing-off"));
    assertThat(second.pause(Waits.LIMIT)).isTrue();
    database.down = false;
    second.resume();

    fixture.awaitAcknowledged(200);
    fixture.waitUntil(() -> fixture.events(Event.Type.BACK_OFF_ENDED).size() == 1);
    assertThat(fixture.consumerMetrics().handlerLimit()).isEqualTo(4);
    database.assertStoredOnce(TestMessages.messages("a", 200));
    fixture.closeAndAssertAllAcknowledged(second);
  }

  @Test
  default void overload_refusesFewCalls(Fixture fixture) throws Exception {
    fixture.publish("a", 1_000);
    Database database = new Database();
    Semaphore connections = new Semaphore(4);

    MessageConsumer consumer =
        Database.consumer(fixture)
            .concurrency(64)
            .maxAttempts(5)
            .retryDelays(Duration.ofMillis(10))
            .start(
                delivery -> {
                  if (!connections.tryAcquire()) {
                    throw database.refuse();
                  }
                  Thread.sleep(5);
                  connections.release();
                });

    fixture.awaitAcknowledged(1_000);
    assertThat(database.refusals).hasValueBetween(1, 400);
    assertThat(fixture.consumerMetrics().retried()).isLessThan(10);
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
  default void refusedTypeOfMessage_leavesAllHandlersToOthers(Fixture fixture) throws Exception {
    List<Message> messages = new ArrayList<>();
    for (int i = 0; i < 600; i++) {
      messages.add(TestMessages.message(i < 400 && i % 5 == 0 ? "bad" : "a", i));
    }
    fixture.publish(messages);
    Database database = new Database();

    MessageConsumer consumer =
        HandlerKind.PLAIN.start(
            Database.consumer(fixture),
            batch -> {
              database.insert(batch);
              Thread.sleep(4);
            });

    fixture.awaitAcknowledged(520);
    fixture.awaitDeadLettered(80);
    assertThat(database.refusals).hasValueLessThan(5 * 80);
    assertThat(fixture.consumerMetrics().handlerLimit()).isEqualTo(4);
    fixture.closeAndAssertAllAcknowledged(consumer);
  }

  @Test
  default void refusedLastMessage_keepsNoBadOneFromDeadLetters(Fixture fixture) throws Exception {
    fixture.publish("bad", 1);
    fixture.publish("a", 20);
    fixture.publish("badLast", 1);

    HandlerKind.PLAIN.start(
        Database.consumer(fixture).concurrency(1).maxAttempts(2).retryDelays(Duration.ofSeconds(1)),
        new Database()::insert);

    fixture.awaitDeadLettered(1);
    assertThat(fixture.deadLetters())
        .extracting(each -> TestMessages.text(each.message()))
        .containsExactly("bad-0");
  }
}
