package io.floatvalve.internal.consume.settle;

import io.floatvalve.Event;
import io.floatvalve.internal.consume.limits.LimitChangeLog;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerEvents;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.ConsumerTimer;
import io.floatvalve.internal.consume.state.FindingSource;
import io.floatvalve.internal.consume.state.HeldMessages;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.RepublishWindow;
import io.floatvalve.internal.consume.state.UnsettledDeliveries;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Outcome;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Stage;
import io.floatvalve.internal.consume.statistics.ConsumerStatistics;
import io.floatvalve.internal.event.Printable;
import io.floatvalve.internal.health.Finding;
import io.floatvalve.internal.spi.RepublishDetails;
import io.floatvalve.internal.spi.RepublishListener;
import io.floatvalve.internal.util.Backoff;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Publishes the retry or the dead letter of a failed message, and acknowledges the original when
 * the broker has confirmed it. So a crash loses nothing. A {@link RepublishWindow} limits the
 * unconfirmed ones.
 *
 * <p>If the broker does not store a retry, the message waits in {@link LocalRetries} instead. If it
 * does not store a dead letter, that is published again and again, and the original stays
 * unacknowledged. A closing consumer gives up after five tries, and requeues the original. A dead
 * letter that is too large is published without Floatvalve's headers. If it is still too large, the
 * handler gets the message again.
 *
 * <p>While retries or dead letters cannot be stored, this class provides the findings for {@code
 * health()}.
 */
public final class FailureRepublisher implements FindingSource {
  private static final int LASTING_FAILURE_TRIES = 5;
  private static final long REPORT_EVERY_NANOS = 10_000_000_000L;

  private final ConsumerSettings settings;
  private final ConsumerState state;
  private final ConsumerEvents events;
  private final ConsumerTimer timer;
  private final LimitChangeLog log;
  private final UnsettledDeliveries unsettled;
  private final ConsumerStatistics statistics;
  private final Acknowledger acknowledger;
  private final LocalRetries retries;
  private volatile long reportedNanos = System.nanoTime() - REPORT_EVERY_NANOS;
  private final RecentFailure ofRetries = new RecentFailure();
  private final RecentFailure ofDeadLetters = new RecentFailure();

  public FailureRepublisher(
      ConsumerContext context,
      HeldMessages held,
      LimitChangeLog log,
      ConsumerStatistics statistics,
      Acknowledger acknowledger,
      LocalRetries retries) {
    this.settings = context.settings();
    this.state = context.state();
    this.events = context.events();
    this.timer = context.timer();
    this.log = log;
    this.unsettled = held.unsettled();
    this.statistics = statistics;
    this.acknowledger = acknowledger;
    this.retries = retries;
  }

  /** {@code tries} is the number of this attempt to publish it, from 1. */
  void republish(InboundDelivery d, RepublishDetails copy, int tries) {
    if (moveToFailed(d)) {
      Republication pending = new Republication(d, copy, tries);
      sendWhatFits(() -> pending.window.add(pending, System.nanoTime()));
    }
  }

  /**
   * Sets the stage of a message to {@code FAILED}. Returns false if the message was requeued
   * meanwhile, or if its channel was lost.
   */
  private boolean moveToFailed(InboundDelivery d) {
    state.lock();
    try {
      unsettled.changeStage(d, Stage.FAILED);
      return d.stage() != null;
    } finally {
      state.unlock();
    }
  }

  private void sendWhatFits(Supplier<List<RepublishWindow.Entry>> change) {
    state.locked(change).forEach(RepublishWindow.Entry::send);
  }

  /** Publishes a retry or dead letter, and receives the result on any thread. */
  private final class Republication extends RepublishWindow.Entry implements RepublishListener {
    private final RepublishWindow window;
    private final InboundDelivery delivery;
    private final RepublishDetails copy;
    private final int tries;

    Republication(InboundDelivery delivery, RepublishDetails copy, int tries) {
      super(delivery.size());
      this.window =
          copy.deadLetter() ? delivery.channel().deadLetters() : delivery.channel().retries();
      this.delivery = delivery;
      this.copy = copy;
      this.tries = tries;
    }

    @Override
    public void send() {
      if (delivery.channel().isLost()) {
        return; // the broker redelivers the original
      }
      try {
        delivery.channel().link().republish(delivery.received(), copy, this);
      } catch (Throwable e) { // an unexpected exception of an adapter: try again
        done(Printable.describe(e));
      }
    }

    private void end(boolean confirmed, Runnable then) {
      timer.runSoon(
          () -> {
            sendWhatFits(() -> window.ended(this, confirmed, System.nanoTime()));
            if (log.isEnabled()) {
              state.locked(window::describeChange).ifPresent(log::write);
            }
            then.run();
          });
    }

    @Override
    public void done(@Nullable String failure) {
      end(
          failure == null,
          () -> {
            if (failure == null) {
              if (copy.deadLetter()) {
                ofDeadLetters.clear();
              } else if (!retries.isAnyWaiting()) {
                ofRetries.clear();
              }
              acknowledger.acknowledgeAfterHandler(delivery, outcome());
            } else {
              republishLater(delivery, copy, tries, failure);
            }
          });
    }

    private Outcome outcome() {
      if (copy.deadLetter()) {
        return Outcome.DEAD_LETTERED;
      }
      return usesAnAttempt(delivery, copy) ? Outcome.RETRIED : Outcome.REQUEUED;
    }

    @Override
    public void refused(String reason) {
      if (copy.deadLetter()) {
        done(reason);
        return;
      }
      end(false, () -> retryInMemory(delivery, copy, reason));
    }

    @Override
    public void tooLarge(String reason) {
      end(false, () -> handleTooLarge(delivery, copy, reason));
    }
  }

  private static boolean usesAnAttempt(InboundDelivery d, RepublishDetails copy) {
    return copy.attempts() == d.attempt();
  }

  private void republishLater(InboundDelivery d, RepublishDetails copy, int tries, String failure) {
    statistics.countFailedRepublish();
    if (tries >= LASTING_FAILURE_TRIES && (!copy.deadLetter() || state.isClosing())) {
      // A closing consumer requeues the message, so that close() need not wait for its timeout.
      retryInMemory(d, copy, failure);
      return;
    }
    if (copy.deadLetter() && !d.channel().isLost()) {
      ofDeadLetters.record(failure, Duration.ZERO);
    }
    if (tries == LASTING_FAILURE_TRIES && System.nanoTime() - reportedNanos >= REPORT_EVERY_NANOS) {
      reportedNanos = System.nanoTime();
      events.report(
          Event.Type.STALLED,
          d.describe()
              + " cannot be moved to the dead letters and stays unacknowledged. Floatvalve keeps"
              + " trying. Reason: "
              + failure,
          null);
    }
    retries.keepForRepublishing(d, copy, tries + 1, Backoff.nanos(tries));
  }

  /**
   * If a dead letter is too large for the broker, publishes it without the additional headers. If
   * it is still too large, or if a retry is too large, the handler gets the original message again
   * after a delay.
   */
  private void handleTooLarge(InboundDelivery d, RepublishDetails copy, String reason) {
    if (copy.deadLetter() && copy.headers()) {
      republish(d, copy.withoutHeaders(), 1);
    } else if (copy.deadLetter()) {
      statistics.countFailedRepublish();
      events.report(
          Event.Type.STALLED,
          d.describe()
              + " is too large to be dead-lettered. The handler receives it again. Reason: "
              + reason,
          null);
      retries.retryAfter(d, settings.delayAfter(Integer.MAX_VALUE).toNanos());
    } else {
      keepInsteadOf(copy, d);
    }
  }

  private void retryInMemory(InboundDelivery d, RepublishDetails copy, String reason) {
    if (!copy.deadLetter() && !d.channel().isLost()) {
      ofRetries.record(reason, copy.delay());
    }
    keepInsteadOf(copy, d);
  }

  private void keepInsteadOf(RepublishDetails copy, InboundDelivery d) {
    if (usesAnAttempt(d, copy)) {
      long waited = Math.max(0, Duration.between(copy.at(), Instant.now()).toNanos());
      retries.retryAfter(d, copy.delay().toNanos() - waited);
    } else {
      retries.retryUncounted(d);
    }
  }

  boolean areRetriesStored(long now) {
    return ofRetries.reason(now).isEmpty();
  }

  /** Must be called when the channel was lost. */
  void clear() {
    ofRetries.clear();
    ofDeadLetters.clear();
  }

  @Override
  public List<Finding> findings(long now) {
    return Stream.of(
            state.locked(() -> throttledRepublishing(now)),
            ofRetries.reason(now).map(FailureRepublisher::retriesInProcess),
            ofDeadLetters.reason(now).map(FailureRepublisher::deadLettersStuck))
        .flatMap(Optional::stream)
        .toList();
  }

  private Optional<Finding> throttledRepublishing(long now) {
    assert state.isLocked();
    return Optional.ofNullable(state.channel())
        .flatMap(open -> open.retries().finding(now).or(() -> open.deadLetters().finding(now)));
  }

  private static Finding retriesInProcess(String reason) {
    return new Finding(
        "retries-in-process",
        "failed messages wait in memory, because the broker does not store their retries",
        List.of(reason),
        "remove the cause. Until then nothing is lost, but a restart forgets their attempts");
  }

  private static Finding deadLettersStuck(String reason) {
    return new Finding(
        "failed-messages-stuck",
        "failed messages cannot be moved to the dead letters",
        List.of(reason),
        "remove the cause. Until then they stay unacknowledged, and Floatvalve keeps trying");
  }
}
