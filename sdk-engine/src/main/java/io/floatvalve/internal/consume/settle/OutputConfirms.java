package io.floatvalve.internal.consume.settle;

import io.floatvalve.internal.consume.failure.FailureDecision;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.ConsumerTimer;
import io.floatvalve.internal.consume.state.FindingSource;
import io.floatvalve.internal.consume.state.HeldMessages;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.PendingOutput;
import io.floatvalve.internal.consume.state.TaskQueue;
import io.floatvalve.internal.consume.state.UnsettledDeliveries;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Outcome;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Stage;
import io.floatvalve.internal.health.Finding;
import io.floatvalve.internal.util.Backoff;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Settles a message when the broker has its {@link PendingOutput}. Meanwhile, the message counts
 * among the {@link ConfirmWaits}, and occupies no handler.
 *
 * <p>If the broker does not store the reply, the request waits in memory, and only the reply is
 * sent again. The delay grows from 100 ms to 10 seconds. If the reply can never be sent, the
 * attempt of the request fails.
 *
 * <p>For a switched {@code @RabbitListener}, the delays are 1, 2, 4 and then 8 seconds.
 */
public final class OutputConfirms implements FindingSource {
  private static final long FIRST_DELAY_NANOS = Duration.ofMillis(100).toNanos();
  private static final long MAX_DELAY_NANOS = Duration.ofSeconds(10).toNanos();

  private final ConsumerSettings settings;
  private final ConsumerState state;
  private final ConsumerTimer timer;
  private final UnsettledDeliveries unsettled;
  private final ConfirmWaits waits;
  private final Acknowledger acknowledger;
  private final FailureHandler failures;
  private final Executor threads;
  private final Executor
      afterRoundTrips; // one round trip ends many waits, in one task of the timer
  private final RecentFailure recent = new RecentFailure();
  private final AtomicInteger unconfirmed = new AtomicInteger();
  private volatile long silentSinceNanos;
  private volatile boolean awaitsSpring;

  public OutputConfirms(
      ConsumerContext context,
      HeldMessages held,
      ConfirmWaits waits,
      Acknowledger acknowledger,
      FailureHandler failures,
      Executor threads) {
    this.threads = new TaskQueue(1, threads, context.timer());
    this.afterRoundTrips = new TaskQueue(1, context.timer()::runSoon, context.timer());
    this.settings = context.settings();
    this.state = context.state();
    this.timer = context.timer();
    this.unsettled = held.unsettled();
    this.waits = waits;
    this.acknowledger = acknowledger;
    this.failures = failures;
  }

  /** Must be called when the handler of a request has returned. Caller must hold the lock. */
  void await(InboundDelivery request, PendingOutput sent) {
    ConfirmWaits.Wait wait = waits.begin(List.of(request), sent.size(), System.nanoTime());
    awaitsSpring = settings.handler().reportsItsOutput() || sent.isRoundTrip();
    if (unconfirmed.getAndIncrement() == 0) {
      silentSinceNanos = System.nanoTime();
    }
    var unused =
        sent.result()
            .whenComplete(
                (failure, error) -> {
                  silentSinceNanos = System.nanoTime();
                  unconfirmed.decrementAndGet();
                  waits.end(wait, failure == null && error == null);
                  if (error != null) {
                    threads.execute(() -> failAttempt(request, error));
                  } else if (sent.isRoundTrip()) {
                    afterRoundTrips.execute(() -> ended(request, sent, failure));
                  } else {
                    timer.runSoon(() -> ended(request, sent, failure));
                  }
                });
  }

  /** Runs the predicates of {@code noRetryOn}. Such a reply is no sign of an outage. */
  private void failAttempt(InboundDelivery request, Throwable error) {
    Throwable cause = error instanceof CompletionException ? error.getCause() : null;
    FailureDecision failed = FailureDecision.failed(cause == null ? error : cause);
    FailureDecision ruled = settings.exceptions().apply(failed);
    request.setOutput(null);
    failures.execute(request, ruled.kind() == FailureDecision.Kind.BACK_OFF ? failed : ruled);
  }

  private void ended(InboundDelivery request, PendingOutput sent, @Nullable String failure) {
    if (failure == null) {
      settleAfterOutput(request, sent.decisionAfterConfirm());
    } else if (!request.channel().isLost()) {
      recent.record(failure, Duration.ZERO);
      sent.recordFailure();
      double jitter = ThreadLocalRandom.current().nextDouble();
      long delay = Backoff.nanos(FIRST_DELAY_NANOS, MAX_DELAY_NANOS, sent.failures(), jitter);
      failures.retryReply(request, sent.failures(), delay, failure);
    }
  }

  /** Settles a message whose output is confirmed. Caller must not hold the lock. */
  private void settleAfterOutput(InboundDelivery d, @Nullable FailureDecision after) {
    if (after == null) {
      acknowledger.acknowledgeAfterHandler(d, Outcome.ACKNOWLEDGED);
    } else {
      failures.execute(d, after);
    }
  }

  /** Must be called when the channel was lost, because the broker redelivers the requests. */
  void clear() {
    recent.clear();
  }

  @Override
  public List<Finding> findings(long now) {
    Optional<Finding> found = recent.reason(now).map(OutputConfirms::repliesWaiting);
    if (found.isEmpty() && awaitsSpring) {
      found = state.locked(() -> findingOfSpring(now));
    }
    return found.stream().toList();
  }

  /** No publisher of Floatvalve reports on Spring's connection. Caller must hold the lock. */
  private Optional<Finding> findingOfSpring(long now) {
    int waiting = Math.min(unconfirmed.get(), unsettled.count(Stage.CONFIRMING));
    if (waiting == 0 || now - silentSinceNanos < ConfirmWaits.LONG_NANOS) {
      return Optional.empty();
    }
    return Optional.of(
        new Finding(
            "replies-waiting",
            "handled messages stay unacknowledged, because the broker does not respond on Spring's connection",
            List.of("waiting messages: " + waiting),
            "check the broker for a memory or disk alarm, and check the network"));
  }

  private static Finding repliesWaiting(String reason) {
    return new Finding(
        "replies-waiting",
        "requests stay unacknowledged, because the broker has not confirmed their replies",
        List.of(reason),
        "remove the cause, or delete the reply queue if nobody reads it. Floatvalve keeps trying");
  }
}
