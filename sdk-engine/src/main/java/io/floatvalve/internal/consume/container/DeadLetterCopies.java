package io.floatvalve.internal.consume.container;

import io.floatvalve.Event;
import io.floatvalve.internal.consume.failure.FailureDecision;
import io.floatvalve.internal.consume.settle.Acknowledger;
import io.floatvalve.internal.consume.settle.ConfirmWaits;
import io.floatvalve.internal.consume.settle.FailureActions;
import io.floatvalve.internal.consume.settle.FailureHandler;
import io.floatvalve.internal.consume.settle.RecentFailure;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerEvents;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.ConsumerTimer;
import io.floatvalve.internal.consume.state.FindingSource;
import io.floatvalve.internal.consume.state.HeldMessages;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.UnsettledDeliveries;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Outcome;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Stage;
import io.floatvalve.internal.consume.statistics.ConsumerStatistics;
import io.floatvalve.internal.event.Printable;
import io.floatvalve.internal.health.Finding;
import io.floatvalve.internal.spi.AddedDeadLetters;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.Rejection;
import io.floatvalve.internal.spi.RepublishDetails;
import io.floatvalve.internal.spi.RepublishListener;
import io.floatvalve.internal.util.Backoff;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Stores {@link AddedDeadLetters}. The original stays unacknowledged until its copy is confirmed,
 * while later messages go on.
 *
 * <ul>
 *   <li>If the broker does not answer, as in an alarm, the originals wait, and can fill the
 *       prefetch. Settling them would make space for the whole backlog, which would then exist only
 *       in memory.
 *   <li>Nobody has asked for the copies, so a refusal must not stop the source. If the broker has
 *       refused all copies for a second, which a new leader can cause too, the original of each
 *       further refused one is settled as in Spring. Each refusal takes several round trips, so no
 *       new copy is tried until a second after the last one.
 * </ul>
 *
 * <p>Only the timer's thread changes the state of the copies.
 */
public final class DeadLetterCopies implements FailureHandler.DeadLetterStore, FindingSource {
  private static final long REFUSAL_NANOS = 1_000_000_000L;
  private static final Duration REMEMBERED = Duration.ofMinutes(1);

  /** The two ways to settle an original. Exactly one is called, unless the channel is lost. */
  private record Original(InboundDelivery delivery, Runnable afterCopy, Runnable withoutCopy) {}

  /** Refusals without a confirm between them. */
  private record Refusals(long firstNanos, long lastNanos, String reason) {
    boolean stopCopies(long now) {
      return lastNanos - firstNanos >= REFUSAL_NANOS && now - lastNanos < REFUSAL_NANOS;
    }
  }

  private final ConsumerState state;
  private final ConsumerEvents events;
  private final ConsumerTimer timer;
  private final UnsettledDeliveries unsettled;
  private final ConsumerStatistics statistics;
  private final Acknowledger acknowledger;
  private final FailureActions actions;
  private final RecentFailure recent = new RecentFailure();
  private final AtomicInteger unconfirmed = new AtomicInteger();
  private volatile long silentSinceNanos;
  private @Nullable Refusals refusals; // null after a confirm

  public DeadLetterCopies(
      ConsumerContext context,
      HeldMessages held,
      ConsumerStatistics statistics,
      Acknowledger acknowledger,
      FailureActions actions) {
    this.actions = actions;
    this.state = context.state();
    this.events = context.events();
    this.timer = context.timer();
    this.unsettled = held.unsettled();
    this.statistics = statistics;
    this.acknowledger = acknowledger;
  }

  /**
   * Returns whether a message may be back because its copy has failed. Further retries in memory
   * would hold up the messages behind it again and again.
   */
  boolean mayHaveFailedFor(InboundDelivery d) {
    return d.received().redelivered() && recent.reason(System.nanoTime()).isPresent();
  }

  /** Caller must not hold the lock. */
  @Override
  public void store(InboundDelivery d, FailureDecision decision, String reason) {
    Address to = Objects.requireNonNull(d.channel().addedDeadLetters()).destination();
    Original original =
        new Original(
            d, () -> settleAfterCopy(d, decision, to, reason), () -> settleAsSpring(d, decision));
    RepublishDetails details = FailureActions.asDeadLetter(d, reason);
    state.runLocked(
        () -> {
          unsettled.changeStage(d, Stage.FAILED);
          statistics.recordKeyGivenUp(d);
          acknowledger.releaseKey(d);
          d.forgetKey();
        });
    state.wake();
    timer.runSoon(new Copy(original, details)::start);
  }

  /** The original is still rejected, because a policy may give its queue a dead-letter exchange. */
  private void settleAfterCopy(
      InboundDelivery d, FailureDecision decision, Address to, String reason) {
    if (decision.request() == SpringRequest.DROP_BY_ACK) {
      actions.reportDeadLetter(d, decision, " is moved to " + to, reason);
      acknowledger.acknowledgeAfterHandler(d, Outcome.DEAD_LETTERED);
    } else {
      actions.reportDeadLetter(d, decision, " is copied to " + to + ", and rejected", reason);
      d.channel().link().reject(d.received(), Rejection.REJECT);
      acknowledger.removeAfterHandler(d, Outcome.DEAD_LETTERED);
    }
  }

  private void settleAsSpring(InboundDelivery d, FailureDecision decision) {
    if (decision.request() == SpringRequest.DROP_BY_ACK) {
      actions.discard(d, decision, decision.reason());
    } else if (decision.kind() == FailureDecision.Kind.REJECT) {
      actions.reject(d, decision);
    } else {
      actions.requeue(d, decision);
    }
  }

  private final class Copy implements RepublishListener {
    private final Original original;
    private RepublishDetails details;
    private int tries;

    Copy(Original original, RepublishDetails details) {
      this.original = original;
      this.details = details;
    }

    boolean isChannelLost() {
      return original.delivery().channel().isLost();
    }

    void start() {
      long now = System.nanoTime();
      if (unconfirmed.get() == 0) {
        silentSinceNanos = now;
      }
      if (refusals != null && refusals.stopCopies(now)) {
        giveUp(refusals.reason());
      } else {
        unconfirmed.incrementAndGet();
        send();
      }
    }

    private void send() {
      InboundDelivery d = original.delivery();
      tries++;
      try {
        d.channel().link().republish(d.received(), details, this);
      } catch (Throwable e) { // an unexpected exception of an adapter
        refused(Printable.describe(e));
      }
    }

    @Override
    public void done(@Nullable String failure) {
      timer.runSoon(failure == null ? this::confirmed : this::sendLater);
    }

    @Override
    public void refused(String reason) {
      timer.runSoon(() -> countRefusal(reason));
    }

    /** The next try has none of Floatvalve's headers. */
    @Override
    public void tooLarge(String reason) {
      timer.runSoon(
          () -> {
            if (details.headers()) {
              details = details.withoutHeaders();
              sendLater();
            } else if (end()) {
              giveUp(reason);
            }
          });
    }

    private void confirmed() {
      silentSinceNanos = System.nanoTime();
      refusals = null;
      if (end()) {
        recent.clear();
        original.afterCopy().run();
      }
    }

    private void sendLater() {
      if (isChannelLost()) {
        end();
      } else {
        statistics.countFailedRepublish();
        timer.runAfter(this::send, Backoff.nanos(tries));
      }
    }

    private void countRefusal(String reason) {
      if (isChannelLost()) {
        end();
        return;
      }
      long now = System.nanoTime();
      Refusals earlier = refusals;
      long first =
          earlier != null && now - earlier.lastNanos() < REMEMBERED.toNanos()
              ? earlier.firstNanos()
              : now;
      Refusals all = new Refusals(first, now, reason);
      refusals = all;
      silentSinceNanos = now;
      if (!all.stopCopies(now)) {
        sendLater();
      } else if (end()) {
        giveUp(reason);
      }
    }

    /** Returns whether the original must still be settled. */
    private boolean end() {
      unconfirmed.decrementAndGet();
      return !isChannelLost();
    }

    private void giveUp(String reason) {
      if (recent.reason(System.nanoTime()).isEmpty()) {
        events.report(
            Event.Type.STALLED,
            "failed messages are rejected or requeued as in Spring, without a confirmed copy: "
                + reason,
            null);
      }
      recent.record(reason, REMEMBERED);
      original.withoutCopy().run();
    }
  }

  @Override
  public List<Finding> findings(long now) {
    return Stream.of(recent.reason(now).map(DeadLetterCopies::notStored), notAnswered(now))
        .flatMap(Optional::stream)
        .toList();
  }

  private Optional<Finding> notAnswered(long now) {
    int waiting = unconfirmed.get();
    if (waiting == 0 || now - silentSinceNanos < ConfirmWaits.LONG_NANOS) {
      return Optional.empty();
    }
    return Optional.of(
        new Finding(
            "failed-messages-stuck",
            "failed messages stay unacknowledged, because the broker does not confirm their copies."
                + " Once they fill the prefetch, all messages wait",
            List.of("waiting messages: " + waiting),
            "check the broker for a memory or disk alarm, and check the network. If failed messages"
                + " may be lost, set discard-failed=true"));
  }

  private static Finding notStored(String reason) {
    return new Finding(
        "dead-letters-refused",
        "failed messages are rejected or requeued as in Spring, because their copies cannot be stored",
        List.of(reason),
        "remove the cause, or give the queue a dead-letter exchange. If a policy already does that,"
            + " set floatvalve.admin-uri");
  }
}
