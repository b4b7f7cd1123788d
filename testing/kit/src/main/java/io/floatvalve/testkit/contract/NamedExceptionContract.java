package io.floatvalve.testkit.contract;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.MessageConsumer;
import io.floatvalve.MessagingException;
import io.floatvalve.testkit.contract.BrokerUnderTest.DeadLetter;
import java.io.EOFException;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Which exceptions {@code noRetryOn} and {@code backOffOn} match, and which settings they need. */
interface NamedExceptionContract {

  @ParameterizedTest
  @EnumSource
  default void noRetryOn_deadLettersAtOnce(HandlerKind kind, Fixture fixture) throws Exception {
    fixture.publish(List.of(TestMessages.message("bad", 0), TestMessages.message("a", 0)));

    MessageConsumer consumer =
        kind.start(fixture.consumer().noRetryOn(IOException.class), new Database()::insert);

    fixture.awaitDeadLettered(1);
    fixture.awaitAcknowledged(1);
    assertThat(fixture.deadLetters()).extracting(DeadLetter::attempts).containsExactly(1);
    fixture.closeAndAssertAllAcknowledged(consumer);
  }

  @Test
  default void namedExceptions_matchTheCauseThatAMessagingExceptionSuppresses(Fixture fixture)
      throws Exception {
    fixture.publish("m", 1);

    fixture
        .consumer()
        .noRetryOn(EOFException.class)
        .start(
            delivery -> {
              throw new MessagingException("the reply is incomplete", new EOFException());
            });

    fixture.awaitDeadLettered(1);
    assertThat(fixture.deadLetters()).extracting(DeadLetter::attempts).containsExactly(1);
  }

  @Test
  default void namedExceptions_areRefusedWhereTheyCannotWork(Fixture fixture) throws Exception {
    var keepsAll =
        fixture
            .messaging()
            .consumer(fixture.destination)
            .subscription(BrokerUnderTest.SUBSCRIPTION)
            .noRetryOn(IOException.class);
    var backsOff = fixture.consumer().backOffOn(IOException.class);

    assertThatThrownBy(() -> keepsAll.start(delivery -> {}))
        .hasMessageContaining("noRetryOn needs deadLetter");
    assertThatThrownBy(backsOff::pull).hasMessageContaining("backOffOn needs a handler");
    assertThatThrownBy(() -> backsOff.backOffOn(String.class))
        .hasMessageContaining("classes of exceptions");
  }

  @Test
  default void namedExceptions_ignoreAPredicateThatThrows(Fixture fixture) throws Exception {
    var builder =
        fixture
            .consumer()
            .backOffOn(
                failure -> {
                  throw new AssertionError("a bug in the predicate");
                });

    assertAttemptCounts(fixture, builder, new IOException());
  }

  @Test
  default void namedExceptions_ignoreACycleOfCauses(Fixture fixture) throws Exception {
    IOException first = new IOException();
    IOException second = new IOException(first);
    first.initCause(second);

    assertAttemptCounts(fixture, fixture.consumer().backOffOn(IOException.class), second);
  }

  private static void assertAttemptCounts(
      Fixture fixture, ConsumerBuilder<String> builder, Exception failure) throws Exception {
    fixture.publish("a", 1);
    builder
        .maxAttempts(1)
        .start(
            delivery -> {
              throw failure;
            });
    fixture.awaitDeadLettered(1);
    assertThat(fixture.deadLetters())
        .singleElement()
        .satisfies(each -> assertThat(each.reason()).contains("attempt 1 of 1", "IOException"));
  }
}
