package io.floatvalve.internal.consume.settle;

import static io.floatvalve.internal.health.TextFormat.count;
import static io.floatvalve.internal.health.TextFormat.time;

import io.floatvalve.internal.consume.limits.PrefetchController;
import io.floatvalve.internal.consume.limits.RunningCalls;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.FindingSource;
import io.floatvalve.internal.consume.state.HeldMessages;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.UnsettledDeliveries;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Stage;
import io.floatvalve.internal.health.Finding;
import io.floatvalve.internal.util.HandlerPublishes;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Looks after the calls that wait for the confirms of what their handlers have published. Such a
 * call gives its handler to the next message, and counts among the {@link ConfirmWaits} instead. In
 * all other respects it still runs, like that of a non-blocking handler, so it ends in the same
 * way.
 */
public final class PublishConfirms implements FindingSource {
  private final ConsumerState state;
  private final UnsettledDeliveries unsettled;
  private final RunningCalls calls;
  private final PrefetchController prefetch;
  private final ConfirmWaits waits;
  private final DeliverySettler settler;
  private boolean lastFailedLate; // the waits that follow are then reported at once

  public PublishConfirms(
      ConsumerContext context,
      HeldMessages held,
      RunningCalls calls,
      PrefetchController prefetch,
      ConfirmWaits waits,
      DeliverySettler settler) {
    this.state = context.state();
    this.unsettled = held.unsettled();
    this.calls = calls;
    this.prefetch = prefetch;
    this.waits = waits;
    this.settler = settler;
  }

  /**
   * Must be called when a call has left its thread. Returns null if it keeps its handler. Otherwise
   * {@link #callEnded} must follow. Caller must hold the lock.
   */
  public ConfirmWaits.@Nullable Wait freeHandler(List<InboundDelivery> messages) {
    long now = System.nanoTime();
    long bytes = awaitedBytes(messages);
    if (bytes < 0 || !calls.mayEndBeforeResult(now)) {
      return null;
    }
    calls.endedWithoutResult(messages, now);
    for (int i = 0; i < messages.size(); i++) {
      prefetch.recordHandlerTime(now - messages.get(i).startedNanos(), now);
    }
    return waits.begin(messages, bytes, now);
  }

  /** Returns -1 unless the undecided messages of a call wait for nothing but confirms. */
  private static long awaitedBytes(List<InboundDelivery> messages) {
    HandlerPublishes last = null;
    long bytes = 0;
    for (int i = 0; i < messages.size(); i++) {
      InboundDelivery d = messages.get(i);
      HandlerPublishes publishes = d.publishes();
      if (publishes != null && publishes != last && publishes.areAwaited()) {
        last = publishes;
        bytes += publishes.bytes();
      } else if (publishes == null && d.isUndecided()) {
        return -1;
      }
    }
    return last == null ? -1 : bytes;
  }

  /** Must be called when the messages have their decisions. Caller must hold the lock. */
  public void callEnded(List<InboundDelivery> messages, ConfirmWaits.Wait wait, long now) {
    boolean confirmed = messages.get(0).decision() == null;
    lastFailedLate = !confirmed && now - wait.beganNanos() >= ConfirmWaits.LONG_NANOS;
    waits.end(wait, confirmed);
    calls.recordResult(messages, now);
    for (int i = 0; i < messages.size(); i++) {
      settler.callEnded(messages.get(i), wait.beganNanos(), now);
    }
  }

  @Override
  public List<Finding> findings(long now) {
    return state.locked(() -> findLongWaits(now));
  }

  private List<Finding> findLongWaits(long now) {
    Set<String> publishers = new TreeSet<>();
    int messages = 0;
    long longest = 0;
    for (InboundDelivery d = unsettled.oldest(); d != null; d = d.next()) {
      HandlerPublishes publishes = d.publishes();
      boolean waiting = d.stage() == Stage.HANDLING || d.stage() == Stage.CONFIRMING;
      if (publishes == null || !waiting) {
        continue;
      }
      long nanos = now - publishes.returnedNanos();
      List<String> awaited =
          lastFailedLate || nanos >= ConfirmWaits.LONG_NANOS
              ? publishes.awaitedPublishers()
              : List.of();
      if (!awaited.isEmpty()) {
        publishers.addAll(awaited);
        messages++;
        longest = Math.max(longest, nanos);
      }
    }
    return messages == 0 ? List.of() : List.of(publishesWaiting(publishers, messages, longest));
  }

  private static Finding publishesWaiting(Set<String> publishers, int messages, long nanos) {
    return new Finding(
        "publishes-waiting",
        "handled messages stay unacknowledged until what their handlers have passed to "
            + String.join(" and ", publishers)
            + " is confirmed",
        List.of(
            count(messages, "message") + " waiting, for up to " + time(Duration.ofNanos(nanos))),
        "see the findings of that publisher. If its messages may be lost, as with telemetry, open"
            + " it with bestEffort(true)");
  }
}
