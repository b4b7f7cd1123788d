package io.floatvalve.testkit.contract;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

/** A handler that returns the future of a publish must not lose what was not confirmed. */
interface RelayContract {
  @Test
  default void unconfirmedOutcome_isAFailedAttempt(Fixture fixture) throws Exception {
    assertRelayLosesNothing(fixture, published -> published);
  }

  @Test
  default void unconfirmedOutcomeInACollection_isAFailedAttempt(Fixture fixture) throws Exception {
    assertRelayLosesNothing(
        fixture,
        published -> published.thenApply(last -> List.of(new PublishOutcome.Confirmed(), last)));
  }

  /** The first message can never be published, the next four only at their second attempt. */
  private static void assertRelayLosesNothing(
      Fixture fixture, Function<CompletableFuture<PublishOutcome>, CompletionStage<?>> result)
      throws Exception {
    String target = fixture.broker.createDestination();
    Message invalid = fixture.broker.invalid();
    Publisher<byte[]> out = fixture.messaging().publisher(target).open();
    fixture.publish("m", 10);

    MessageConsumer relay =
        fixture
            .consumer()
            .retryDelays(Duration.ZERO)
            .maxAttempts(2)
            .startNonBlocking(
                delivery -> {
                  int number = TestMessages.number(delivery.value());
                  boolean fails = number == 0 || (number < 5 && delivery.attempt() == 1);
                  return result.apply(
                      out.publishAsync(fails ? invalid : TestMessages.message("m", number)));
                });

    fixture.waitUntil(
        () ->
            fixture.consumerMetrics().acknowledged() + fixture.consumerMetrics().deadLettered()
                == 10);
    fixture.closeAndAssertAllAcknowledged(relay);
    assertThat(fixture.broker.stored(target))
        .containsExactlyInAnyOrderElementsOf(TestMessages.texts("m", 10).subList(1, 10));
    assertThat(fixture.deadLetters())
        .extracting(letter -> TestMessages.text(letter.message()))
        .containsExactly("m-0");
  }
}
