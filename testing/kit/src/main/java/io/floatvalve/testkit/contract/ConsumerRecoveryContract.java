package io.floatvalve.testkit.contract;

import static io.floatvalve.testkit.contract.Waits.LIMIT;
import static io.floatvalve.testkit.contract.Waits.awaitOpen;
import static io.floatvalve.testkit.contract.Waits.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Delivery;
import io.floatvalve.Event;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.testkit.DisruptsBroker;
import io.floatvalve.testkit.FaultProxy.Cut;
import io.floatvalve.testkit.FaultProxy.Direction;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A consumer continues after a fault, loses no message, and keeps the promised order. */
interface ConsumerRecoveryContract {
  int KEYS = 20;
  int MESSAGES_PER_KEY = 250;

  private static void handleSlowly(Delivery<String> delivery) throws InterruptedException {
    TimeUnit.MICROSECONDS.sleep(2_000 + TestMessages.number(delivery.value()) % 3 * 1_000L);
  }

  /**
   * Consumes thousands of messages while a fault happens. Checks that all are handled, in the
   * requested order, and that the consumer's counters are correct.
   */
  private static void consumeDuring(
      Fixture fixture, Ordering ordering, int keys, int messagesPerKey, Fault fault)
      throws Exception {
    List<Message> messages = TestMessages.alternatingKeys(keys, messagesPerKey);
    fixture.publish(messages);
    HandlerRecorder handlers = new HandlerRecorder();
    CountDownLatch faultStarted = fixture.latch();
    CountDownLatch faultEnded = fixture.latch();
    MessageConsumer consumer =
        fixture
            .consumer(ordering)
            .concurrency(8)
            .start(
                handlers.record(
                    delivery -> {
                      if (handlers.started() > messages.size() / 2) {
                        // The second half of the messages is only handled after the fault has
                        // started.
                        awaitOpen(faultStarted);
                      }
                      if (handlers.started() > messages.size() * 3 / 4) {
                        faultEnded.await(); // leaves work for the last connection
                      }
                      handleSlowly(delivery);
                    }));
    fixture.waitUntil(() -> handlers.returned() >= 300);

    faultStarted.countDown();
    fault.run();
    faultEnded.countDown();

    eventually(
        () ->
            assertThat(handlers.distinctMessages())
                .as("handled messages; metrics: %s", fixture.consumerMetrics())
                .isEqualTo(messages.size()));
    ConsumerMetrics metrics = fixture.awaitAllSettled();
    consumer.close();
    handlers.assertAllHandled(messages);
    handlers.assertRepeatedOnlyIfRedelivered();
    if (ordering != Ordering.NONE) {
      handlers.assertOneHandlerPerKey();
      if (fixture.broker.redeliversInOrder()) {
        handlers.assertKeyOrder();
      }
    }
    if (ordering == Ordering.TOTAL) {
      assertThat(handlers.maxRunning()).isEqualTo(1);
    }
    assertCountersMatch(handlers, metrics, messages.size());
    fixture.awaitUnacknowledged(0);
  }

  /** Checks that the consumer has counted exactly one outcome for each call of a handler. */
  private static void assertCountersMatch(
      HandlerRecorder handlers, ConsumerMetrics metrics, int messages) {
    assertThat(metrics.acknowledged())
        .as("acknowledged messages; metrics: %s", metrics)
        .isBetween((long) messages, (long) handlers.started());
    // Messages can be requeued before a handler gets them, so the sum can exceed the number of
    // calls.
    assertThat(metrics.acknowledged() + metrics.connectionLost() + metrics.requeued())
        .as("outcomes of %s handler calls; metrics: %s", handlers.started(), metrics)
        .isGreaterThanOrEqualTo(handlers.started());
    assertThat(handlers.repeatedCalls())
        .as("repeated handler calls; metrics: %s", metrics)
        .isEqualTo(handlers.started() - messages)
        .isLessThan(messages);
  }

  @Test
  default void outageAndLostConnection_loseNoMessage(Fixture fixture) throws Exception {
    fixture.publish(TestMessages.alternatingKeys(10, 10));
    Database database = new Database();
    database.down = true;
    MessageConsumer consumer =
        HandlerKind.BY_KEY.start(Database.consumer(fixture), database::insert);
    fixture.waitUntil(() -> fixture.consumerMetrics().handlerLimit() == 1);

    int connections = fixture.proxy.accepted();
    fixture.proxy.cut(Cut.RESET);
    fixture.waitUntil(() -> fixture.proxy.accepted() > connections);
    database.down = false;

    fixture.waitUntil(() -> database.rows.stream().distinct().count() == 100);
    fixture.closeAndAssertAllAcknowledged(consumer);
    assertThat(fixture.deadLetters()).isEmpty();
  }

  @Test
  @DisruptsBroker
  @AllBrokerVersions
  default void killedBroker_losesNoMessage_andKeepsTheOrderOfEachKey(Fixture fixture)
      throws Exception {
    consumeDuring(
        fixture,
        Ordering.BY_KEY,
        KEYS,
        MESSAGES_PER_KEY,
        () -> {
          fixture.broker.kill();
          fixture.broker.restart();
        });

    eventually(() -> assertThat(fixture.events(Event.Type.CONNECTION_LOST)).isNotEmpty());
  }

  @ParameterizedTest
  @EnumSource(Cut.class)
  @AllBrokerVersions
  default void repeatedConnectionLoss_keepsMessagesAndTheirOrder(Cut how, Fixture fixture)
      throws Exception {
    consumeDuring(
        fixture,
        Ordering.BY_KEY,
        KEYS,
        MESSAGES_PER_KEY,
        () -> {
          for (int cut = 1; cut <= 4; cut++) {
            long times = cut;
            fixture.waitUntil(() -> fixture.proxy.connections() > 0);
            assertThat(fixture.proxy.cut(how)).isPositive();
            fixture.waitUntil(
                () ->
                    fixture.events(Event.Type.CONNECTION_LOST).size() >= times
                        && fixture.events(Event.Type.CONNECTED).size() > times);
          }
        });
  }

  @Test
  @AllBrokerVersions
  default void connectionLoss_losesNoMessage(Fixture fixture) throws Exception {
    consumeDuring(
        fixture,
        Ordering.NONE,
        KEYS,
        MESSAGES_PER_KEY,
        () -> {
          fixture.proxy.cut(Cut.RESET);
          fixture.waitUntil(() -> fixture.events(Event.Type.CONNECTED).size() >= 2);
          fixture.proxy.cut(Cut.END);
        });
  }

  @Test
  default void connectionLoss_keepsTheOrderOfAnOrderedConsumer(Fixture fixture) throws Exception {
    consumeDuring(
        fixture,
        Ordering.TOTAL,
        4,
        250,
        () -> {
          fixture.proxy.cut(Cut.RESET);
          fixture.waitUntil(() -> fixture.events(Event.Type.CONNECTED).size() >= 2);
          fixture.proxy.cut(Cut.END);
        });
  }

  @ParameterizedTest
  @EnumSource(Direction.class)
  default void stalledNetwork_isDetected_andNoMessageIsLost(Direction direction, Fixture fixture)
      throws Exception {
    consumeDuring(
        fixture,
        Ordering.BY_KEY,
        KEYS,
        MESSAGES_PER_KEY,
        () -> {
          fixture.proxy.stall(direction);
          fixture.waitUntil(() -> fixture.events(Event.Type.CONNECTION_LOST).size() > 0);
          fixture.proxy.unstall();
        });
  }

  @Test
  default void consumer_reconnectsWhenTheBrokerIsReachableAgain(Fixture fixture) throws Exception {
    consumeDuring(
        fixture,
        Ordering.BY_KEY,
        KEYS,
        MESSAGES_PER_KEY,
        () -> {
          fixture.proxy.refuse();
          fixture.proxy.cut(Cut.RESET);
          fixture.waitUntil(() -> fixture.events(Event.Type.CONNECTION_LOST).size() > 0);
          TimeUnit.SECONDS.sleep(2); // the consumer tries to reconnect in the meantime
          fixture.proxy.accept();
        });
  }

  @Test
  default void pausedConsumer_staysPausedAfterReconnect(Fixture fixture) throws Exception {
    List<Message> messages = TestMessages.messages("m", 500);
    fixture.publish(messages.subList(0, 400));
    HandlerRecorder handlers = new HandlerRecorder();
    MessageConsumer consumer =
        fixture.consumer().start(handlers.record(ConsumerRecoveryContract::handleSlowly));
    fixture.waitUntil(() -> handlers.returned() >= 50);
    assertThat(consumer.pause(LIMIT)).isTrue();
    int begun = handlers.started();
    fixture.publish(messages.subList(400, 500)); // the others may all be handled already

    // On a busy machine, the start may already have lost a connection.
    int lostBefore = fixture.events(Event.Type.CONNECTION_LOST).size();

    // A pause replaces Pulsar's consumer, which may then subscribe only after the first cut.
    Waits.polling()
        .pollInterval(Duration.ofSeconds(2))
        .until(
            () -> {
              boolean noticed = fixture.events(Event.Type.CONNECTION_LOST).size() > lostBefore;
              if (!noticed) {
                fixture.proxy.cut(Cut.RESET);
              }
              return noticed;
            });
    fixture.waitUntil(
        () ->
            fixture.events(Event.Type.CONNECTED).size() >= 2
                && !fixture.consumerMetrics().disconnected()
                && fixture.keepsWhatItShouldInPause());

    assertThat(handlers.started()).isEqualTo(begun);
    consumer.resume();
    fixture.waitUntil(() -> handlers.distinctMessages() == 500);
    handlers.assertAllHandled(messages);
    handlers.assertRepeatedOnlyIfRedelivered();
    fixture.awaitAllSettled();
  }
}
