package io.floatvalve.test;

import io.floatvalve.Message;
import io.floatvalve.OutboxInterceptor;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Confirmed;
import io.floatvalve.PublishOutcome.Kind;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** Replaces the outcome of each published message with the outcome that a test has chosen. */
final class ChosenOutcomes implements OutboxInterceptor {
  private volatile Function<Message, PublishOutcome> chosenOutcome = message -> new Confirmed();

  void choose(Function<Message, PublishOutcome> chosenOutcome) {
    this.chosenOutcome = Objects.requireNonNull(chosenOutcome, "outcome");
  }

  /** An outcome belongs to the relay's publish. */
  @Override
  public Message store(String destination, Message message) {
    return message;
  }

  @Override
  public CompletableFuture<PublishOutcome> publish(
      String destination,
      Message message,
      Function<Message, CompletableFuture<PublishOutcome>> next) {
    PublishOutcome chosen =
        Objects.requireNonNull(chosenOutcome.apply(message), "the outcome is null");
    return switch (chosen.kind()) {
      case CONFIRMED, UNKNOWN ->
          next.apply(message)
              .thenApply(actual -> actual.kind() == Kind.CONFIRMED ? chosen : actual);
      case RETURNED, NACKED, NOT_SENT -> CompletableFuture.completedFuture(chosen);
    };
  }
}
