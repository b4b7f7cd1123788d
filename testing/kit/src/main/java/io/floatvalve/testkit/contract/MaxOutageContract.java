package io.floatvalve.testkit.contract;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * With {@code maxOutage}, only the time decides whether an outage failure uses an attempt. {@code
 * MaxOutageTest} checks the times themselves, in simulated time.
 */
interface MaxOutageContract {
  private static ConsumerBuilder<String> consumer(Fixture fixture, Duration maxOutage)
      throws Exception {
    return Database.consumer(fixture).retryDelays(Duration.ofMillis(50)).maxOutage(maxOutage);
  }

  @Test
  default void outageThatFewMessagesMeet_usesNoAttemptWithinMaxOutage(Fixture fixture)
      throws Exception {
    fixture.publish("rare", 1);
    Database database = new Database();
    database.down = true;
    MessageConsumer consumer =
        consumer(fixture, Duration.ofHours(1))
            .start(
                delivery -> {
                  if (delivery.value().startsWith("rare")) {
                    database.insert(List.of(delivery));
                  }
                });

    int others = 0;
    for (int round = 0; round < 2; round++) {
      fixture.publish("cached", 50);
      fixture.awaitAcknowledged(others += 50);
      int before = database.refusals.get();
      fixture.waitUntil(() -> database.refusals.get() > before || !fixture.deadLetters().isEmpty());
    }
    database.down = false;

    assertThat(fixture.deadLetters()).isEmpty();
    fixture.awaitAcknowledged(others + 1);
    fixture.closeAndAssertAllAcknowledged(consumer);
  }

  @ParameterizedTest
  @EnumSource(names = {"PLAIN", "ORDERED", "KEYED_BATCH"})
  default void badMessage_becomesADeadLetterAfterMaxOutage_withoutOtherTraffic(
      HandlerKind kind, Fixture fixture) throws Exception {
    List<Message> good = TestMessages.messages("a", 5);
    List<Message> all = new ArrayList<>(TestMessages.messages("bad", 1));
    all.addAll(good);
    fixture.publish(all);
    Database database = new Database();

    MessageConsumer consumer =
        kind.start(consumer(fixture, Duration.ofMillis(500)), database::insert);

    fixture.awaitDeadLettered(1);
    fixture.awaitAcknowledged(good.size());
    database.assertStoredOnce(good);
    assertThat(database.refusals).hasValueGreaterThan(1);
    fixture.closeAndAssertAllAcknowledged(consumer);
  }

  /** A time that began anew would not be over at the first call of the second consumer. */
  @Test
  default void maxOutage_goesOnInTheNextConsumer(Fixture fixture) throws Exception {
    fixture.publish("bad", 1);
    Database database = new Database();
    MessageConsumer first =
        HandlerKind.PLAIN.start(consumer(fixture, Duration.ofHours(1)), database::insert);
    fixture.waitUntil(() -> database.refusals.get() > 1);
    assertThat(first.pause(Waits.LIMIT)).isTrue();
    first.close();
    AtomicInteger calls = new AtomicInteger();

    MessageConsumer second =
        consumer(fixture, Duration.ofMillis(1))
            .start(
                delivery -> {
                  calls.incrementAndGet();
                  database.insert(List.of(delivery));
                });

    fixture.awaitDeadLettered(1);
    assertThat(calls).hasValue(1);
    fixture.closeAndAssertAllAcknowledged(second);
  }
}
