package io.floatvalve.internal.consume.limits;

import io.floatvalve.internal.consume.failure.FailureDecision;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.HeldMessages;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.UnsettledDeliveries;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Stage;
import io.floatvalve.internal.flow.RetryShare;
import io.floatvalve.internal.flow.SlowFailures;
import io.floatvalve.internal.spi.Turn;
import java.util.List;

/**
 * Applies the {@link RetryShare} to one consumer, so that retries which fail slowly do not crowd
 * out new messages. A batch with a retry counts as a call for retries. The threads of a pull
 * consumer are unknown, so it counts as one handler. But it waits for a new message only if the
 * application holds no other, because there may be more threads.
 *
 * <p>Guarded by the consumer's lock.
 */
public final class RetryTurns {
  private final ConsumerSettings settings;
  private final UnsettledDeliveries unsettled;
  private final BackOffController backOff;
  private final ConsumerRateLimits rateLimits;
  private final PrefetchController prefetch;
  private final RetryShare share;
  private final SlowFailures failures = new SlowFailures();

  public RetryTurns(
      ConsumerContext context,
      HeldMessages held,
      BackOffController backOff,
      ConsumerRateLimits rateLimits,
      PrefetchController prefetch,
      long now) {
    this.settings = context.settings();
    this.unsettled = held.unsettled();
    this.backOff = backOff;
    this.rateLimits = rateLimits;
    this.prefetch = prefetch;
    this.share = new RetryShare(now);
  }

  public Turn next(long now) {
    if (share.retriesGoFirst(handlers(), backOff.rule().isOutage())) {
      return Turn.RETRY;
    }
    boolean pullsSeveral = settings.pulls() && unsettled.count(Stage.HANDLING) > 0;
    return !pullsSeveral && nanosForNewMessage(now) > 0 ? Turn.ONLY_NEW : Turn.NEW;
  }

  /** Returns how long the turn {@code ONLY_NEW} lasts if no new message comes. */
  public long nanosForNewMessage(long now) {
    return share.nanosForNewMessage(handlers(), prefetch.travelNanos(), now);
  }

  private int handlers() {
    return settings.pulls() ? 1 : backOff.limit();
  }

  /** Must be called when a message starts, or joins a batch. */
  public void selected(InboundDelivery d, long now) {
    share.selected(d.isRetry(), (long) (handlers() * rateLimits.nanosFor(d)), now);
  }

  /** Returns whether a message stays out of batches: see {@link SlowFailures}. */
  public boolean needsOwnCall(InboundDelivery d) {
    return hasFailedRepeatedly(d) && failures.wouldHoldUp(settings.batchSize());
  }

  private static boolean hasFailedRepeatedly(InboundDelivery d) {
    return d.attempt() > 2 || d.outage().keepsFailing();
  }

  void callStarted(List<InboundDelivery> call) {
    if (retriesIn(call) > 0) {
      share.callWithRetryStarted();
    }
  }

  void callEnded(List<InboundDelivery> call, long now) {
    int retries = retriesIn(call);
    if (retries > 0) {
      share.callWithRetryEnded();
    }
    long nanos = now - call.get(0).startedNanos();
    share.handled(retries > 0, nanos / (retries > 0 ? retries : call.size()), now);
    if (retries > 0 && settings.batchSize() > 1) {
      measureFailures(call, nanos);
    }
  }

  private void measureFailures(List<InboundDelivery> call, long nanos) {
    long failed = call.stream().filter(d -> d.isRetry() && hasThrown(d)).count();
    if (failed > 0) {
      failures.failed(nanos / failed);
    } else if (call.stream().anyMatch(RetryTurns::hasFailedRepeatedly)) {
      failures.succeeded();
    }
  }

  /** A message that the handler fails with {@code retry()} does not make its batch fail. */
  private static boolean hasThrown(InboundDelivery d) {
    FailureDecision decision = d.decision();
    return decision != null
        && decision.cause() != null
        && decision.kind() != FailureDecision.Kind.UNREADABLE;
  }

  /** Must be called when the application has settled a message of a pull consumer. */
  public void pulledMessageSettled(InboundDelivery d, long now) {
    share.handled(d.isRetry(), now - d.startedNanos(), now);
  }

  private static int retriesIn(List<InboundDelivery> call) {
    int retries = 0;
    for (int i = 0; i < call.size(); i++) {
      retries += call.get(i).isRetry() ? 1 : 0;
    }
    return retries;
  }
}
