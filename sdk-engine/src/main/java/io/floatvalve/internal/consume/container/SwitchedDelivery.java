package io.floatvalve.internal.consume.container;

import io.floatvalve.internal.consume.failure.FailureDecision;
import io.floatvalve.internal.consume.failure.FailureDecision.Kind;
import io.floatvalve.internal.consume.failure.FailureReason;
import io.floatvalve.internal.consume.handle.HandledDelivery;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.TimedCall;
import io.floatvalve.internal.spi.Rejection;
import io.floatvalve.internal.spi.request.ReplyingDelivery;
import org.jspecify.annotations.Nullable;

/** Turns what the container says about one message into decisions of the engine. */
public record SwitchedDelivery(HandledDelivery delivery) implements ContainerDelivery {
  @Override
  public void reject(Rejection how, @Nullable Throwable cause) {
    String reason = cause == null ? "the listener rejected it" : FailureReason.of(cause);
    decide(SpringRequest.of(how), reason, cause);
  }

  @Override
  public void drop(boolean acknowledges, Throwable cause) {
    SpringRequest request = acknowledges ? SpringRequest.DROP_BY_ACK : SpringRequest.DROP_BY_REJECT;
    decide(request, FailureReason.of(cause), cause);
  }

  /** A consumer with a last attempt retries the message itself, because it must count them. */
  private void decide(SpringRequest request, String reason, @Nullable Throwable cause) {
    InboundDelivery d = inbound();
    d.channel().awaitAddedDeadLetters();
    boolean givesUp = request.rejection() == Rejection.REJECT;
    boolean ownSettingsApply =
        givesUp ? settings().deadLetter() != null : settings().hasLastAttempt();
    FailureDecision decision =
        ownSettingsApply
            ? new FailureDecision(givesUp ? Kind.DEAD_LETTER : Kind.RETRY, null, reason, cause)
            : new FailureDecision(
                givesUp ? Kind.REJECT : Kind.REQUEUE, null, reason, cause, request);
    boolean unused = d.claim() && d.decide(decision);
  }

  @Override
  public int replacedRedeliveries() {
    int attempt = inbound().attempt();
    return attempt > 1 && settings().addsDeadLetters() && hasLastAttempt() ? attempt - 1 : 0;
  }

  @Override
  public void awaitBeforeCall(Wait wait) throws InterruptedException {
    TimedCall timed = inbound().call();
    if (timed != null) {
      timed.suspend();
    }
    wait.run();
    if (timed != null) {
      timed.endPart();
    }
  }

  @Override
  public void markUndecodable() {
    inbound().markUndecodable();
  }

  @Override
  public void settleAfter(ReplyingDelivery.Reply sent) {
    delivery.settleAfter(sent);
  }

  @Override
  public void closeChannel(String reason) {
    inbound().channel().closeAsLost(reason);
  }

  @Override
  public boolean isChannelLost() {
    return inbound().channel().isLost();
  }

  @Override
  public boolean hasLastAttempt() {
    return inbound().hasLastAttempt();
  }

  @Override
  public void postpone() {
    inbound().decide(FailureDecision.POSTPONED);
  }

  @Override
  public boolean waitsOutOutages() {
    return !settings().exceptions().backOff().isEmpty();
  }

  @Override
  public boolean isOutage(Throwable failure) {
    return settings().exceptions().backsOff(failure);
  }

  private InboundDelivery inbound() {
    return delivery.inbound();
  }

  private ConsumerSettings settings() {
    return inbound().settings();
  }
}
