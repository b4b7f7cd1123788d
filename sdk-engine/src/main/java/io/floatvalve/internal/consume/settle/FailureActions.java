package io.floatvalve.internal.consume.settle;

import io.floatvalve.Event;
import io.floatvalve.internal.consume.failure.ExceptionRules;
import io.floatvalve.internal.consume.failure.FailureDecision;
import io.floatvalve.internal.consume.failure.OutageFailureHeader;
import io.floatvalve.internal.consume.limits.PrefetchController;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerEvents;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Outcome;
import io.floatvalve.internal.consume.statistics.ConsumerStatistics;
import io.floatvalve.internal.health.TextFormat;
import io.floatvalve.internal.spi.Ordering;
import io.floatvalve.internal.spi.ReceiveLink;
import io.floatvalve.internal.spi.Rejection;
import io.floatvalve.internal.spi.RepublishDetails;
import io.floatvalve.internal.util.HandlerPublishes;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Collections;
import java.util.List;
import java.util.Objects;

/**
 * Carries out and reports each {@link FailurePolicy.Action}. Callers must not hold the lock.
 *
 * <p>For a retry, the {@link FailureRepublisher} moves the message to a retry queue or topic, from
 * which it comes back after the delay. So it does not block other messages. If that is not
 * possible, as in an ordered consumer, it waits in {@link LocalRetries}.
 */
public final class FailureActions {
  private static final Duration MAX_OUTAGE_DELAY = Duration.ofSeconds(1);

  private final ConsumerSettings settings;
  private final ConsumerState state;
  private final ConsumerEvents events;
  private final PrefetchController prefetch;
  private final ConsumerStatistics statistics;
  private final Acknowledger acknowledger;
  private final LocalRetries retries;
  private final FailureRepublisher republisher;

  public FailureActions(
      ConsumerContext context,
      PrefetchController prefetch,
      ConsumerStatistics statistics,
      Acknowledger acknowledger,
      LocalRetries retries,
      FailureRepublisher republisher) {
    this.settings = context.settings();
    this.state = context.state();
    this.events = context.events();
    this.prefetch = prefetch;
    this.statistics = statistics;
    this.acknowledger = acknowledger;
    this.retries = retries;
    this.republisher = republisher;
  }

  void retry(InboundDelivery d, FailureDecision decision) {
    Duration delay = delayOf(d, decision);
    reportFailure(d, decision, "the next attempt starts in " + TextFormat.time(delay));
    statistics.recordBlockedKey(d, decision, delay.toNanos());
    if (mayRepublish(d.channel().link(), delay)) {
      publishRetry(d, d.attempt(), delay, decision.reason());
    } else {
      retries.retryAfter(d, delay.toNanos());
    }
  }

  Duration delayOf(InboundDelivery d, FailureDecision decision) {
    return Objects.requireNonNullElse(decision.delay(), settings.delayAfter(d.attempt()));
  }

  /** Lets a message come again without using an attempt, at the earliest after {@code wait}. */
  public void retryUncounted(InboundDelivery d, Duration wait) {
    Duration usual = Collections.min(List.of(settings.delayAfter(1), MAX_OUTAGE_DELAY));
    Duration delay =
        Collections.max(List.of(usual, wait, Duration.ofNanos(d.outage().delayNanos())));
    ReceiveLink link = d.channel().link();
    if (mayRepublish(link, delay) && !link.mayDeleteRetries()) {
      publishRetry(d, d.attempt() - 1, delay, "refused"); // the stored reason
    } else {
      retries.retryUncounted(d);
    }
  }

  /** Returns whether {@link #retryUncounted} moves messages to the retry queue. */
  public boolean republishesUncounted(ReceiveLink link, long now) {
    return mayRepublish(link, MAX_OUTAGE_DELAY)
        && !link.mayDeleteRetries()
        && republisher.areRetriesStored(now);
  }

  private boolean mayRepublish(ReceiveLink link, Duration delay) {
    return settings.ordering() == Ordering.NONE
        && link.traits().copies()
        && delay.compareTo(link.traits().longestDelay()) <= 0;
  }

  private void publishRetry(InboundDelivery d, int attempts, Duration delay, String reason) {
    String last = OutageFailureHeader.write(d.outage().last());
    String first = OutageFailureHeader.writeFirst(d.outage());
    republisher.republish(
        d,
        new RepublishDetails(false, attempts, delay, reason, Instant.now(), true, last, first),
        1);
  }

  public void deadLetter(InboundDelivery d, FailureDecision decision, String reason) {
    reportDeadLetter(d, decision, " is moved to " + settings.deadLetter(), reason);
    republisher.republish(d, asDeadLetter(d, reason), 1);
  }

  public void discard(InboundDelivery d, FailureDecision decision, String reason) {
    statistics.recordGivenUp(d);
    events.report(
        Event.Type.DISCARDED,
        d.describe() + " is discarded" + waited(d) + " (" + reason + ")" + remedy(d, decision),
        decision.cause());
    acknowledger.acknowledgeAfterHandler(d, Outcome.DISCARDED);
  }

  public void reject(InboundDelivery d, FailureDecision decision) {
    statistics.recordGivenUp(d);
    events.report(
        Event.Type.DISCARDED,
        "%s is rejected (%s). The broker deletes it unless its queue has a dead-letter exchange"
            .formatted(d.describe(), decision.reason()),
        decision.cause());
    d.channel().link().reject(d.received(), Rejection.REJECT);
    acknowledger.removeAfterHandler(d, Outcome.DISCARDED);
  }

  public void requeue(InboundDelivery d, FailureDecision decision) {
    FailureDecision.Request request = decision.request();
    reportFailure(d, decision, "the message is requeued");
    if (d.received().redelivered()) {
      state.runLocked(prefetch::failedAgain);
    }
    d.channel()
        .link()
        .reject(d.received(), request == null ? Rejection.REQUEUE : request.rejection());
    acknowledger.removeAfterHandler(d, Outcome.REQUEUED);
  }

  public void reportDeadLetter(
      InboundDelivery d, FailureDecision decision, String where, String reason) {
    statistics.recordGivenUp(d);
    events.report(
        Event.Type.DEAD_LETTERED,
        d.describe() + where + waited(d) + " (" + reason + ")" + remedy(d, decision),
        decision.cause());
  }

  public static RepublishDetails asDeadLetter(InboundDelivery d, String reason) {
    Instant now = Instant.now().truncatedTo(ChronoUnit.SECONDS); // RabbitMQ stores only seconds
    return new RepublishDetails(true, d.attempt(), Duration.ZERO, reason, now);
  }

  private static String waited(InboundDelivery d) {
    Long first = d.outage().firstNanos();
    return first == null
        ? ""
        : " after it has waited for "
            + TextFormat.time(Duration.ofNanos(System.nanoTime() - first))
            + " since its first outage failure";
  }

  void reportFailure(InboundDelivery d, FailureDecision decision, String next) {
    Throwable cause = decision.cause();
    if (cause != null) {
      events.report(
          Event.Type.HANDLER_FAILED,
          "attempt "
              + d.attempt()
              + " failed for "
              + d.describe()
              + "; "
              + next
              + remedy(d, decision),
          cause);
    }
  }

  /** The handler has thrown nothing, so the reader must learn where the exception comes from. */
  private static String remedy(InboundDelivery d, FailureDecision decision) {
    HandlerPublishes publishes = d.publishes();
    HandlerPublishes.Failure failure = publishes == null ? null : publishes.failure();
    return failure == null
            || !ExceptionRules.matches(List.of(failure.exception()::equals), decision.cause())
        ? ""
        : ". The handler has passed a message to "
            + failure.publisher()
            + ", which was not confirmed. If such messages may be lost, open that publisher with"
            + " bestEffort(true)";
  }
}
