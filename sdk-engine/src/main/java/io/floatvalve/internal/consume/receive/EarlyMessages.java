package io.floatvalve.internal.consume.receive;

import static io.floatvalve.internal.health.TextFormat.count;
import static io.floatvalve.internal.health.TextFormat.time;
import static java.util.Comparator.comparingLong;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.floatvalve.internal.consume.limits.PrefetchController;
import io.floatvalve.internal.consume.settle.Acknowledger;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.FindingSource;
import io.floatvalve.internal.consume.state.HeldMessages;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.UnsettledDeliveries;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Outcome;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Stage;
import io.floatvalve.internal.consume.state.WaitingDeliveries;
import io.floatvalve.internal.health.Finding;
import java.time.Duration;
import java.util.List;
import java.util.PriorityQueue;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the messages that arrive before the end of their {@code deliverAfter}, while later ones
 * pass. Pulsar delivers such a message to an Exclusive or Failover subscription at once, and to the
 * others up to a second early. They start in the order of their times, and with equal times in the
 * order of their arrival.
 *
 * <p>Guarded by the consumer's lock.
 */
public final class EarlyMessages implements FindingSource {
  private static final long SECOND_MILLIS = 1_000;

  private record Entry(long dueMillis, long number, InboundDelivery delivery) {}

  private final ConsumerState state;
  private final UnsettledDeliveries unsettled;
  private final WaitingDeliveries waiting;
  private final PrefetchController prefetch;
  private final Acknowledger acknowledger;
  private final PriorityQueue<Entry> entries =
      new PriorityQueue<>(1, comparingLong(Entry::dueMillis).thenComparingLong(Entry::number));
  private long arrivals;
  private long checkedMillis;

  public EarlyMessages(
      ConsumerContext context,
      HeldMessages held,
      PrefetchController prefetch,
      Acknowledger acknowledger) {
    this.state = context.state();
    this.unsettled = held.unsettled();
    this.waiting = held.waiting();
    this.prefetch = prefetch;
    this.acknowledger = acknowledger;
  }

  /** Returns true if a polled message must wait until {@link #pollDue} returns it. */
  boolean holdBack(InboundDelivery d) {
    assert state.isLocked();
    long due = d.received().dueMillis();
    if (due == 0 || d.wasEarly() || (entries.isEmpty() && due <= System.currentTimeMillis())) {
      return false;
    }
    unsettled.changeStage(d, Stage.EARLY);
    entries.add(new Entry(due, arrivals++, d));
    return true;
  }

  /** Returns the next message that is due, or null. Schedules a wake-up for the others. */
  @Nullable InboundDelivery pollDue(long now) {
    if (!entries.isEmpty()) {
      dropOutdated();
    }
    for (Entry first = entries.peek(); first != null; first = entries.peek()) {
      long millis = first.dueMillis - System.currentTimeMillis();
      if (millis > 0) {
        state.wakeAt(now + MILLISECONDS.toNanos(Math.min(millis, SECOND_MILLIS)), now);
        return null;
      }
      InboundDelivery d = entries.remove().delivery;
      if (d.stage() != null) {
        d.becomeDue(now);
        unsettled.changeStage(d, Stage.WAITING);
        return d;
      }
    }
    return null;
  }

  /** After a reconnect or a takeover, the broker sends these messages again. */
  private void dropOutdated() {
    long millis = System.currentTimeMillis();
    if (Math.abs(millis - checkedMillis) < SECOND_MILLIS) {
      return;
    }
    checkedMillis = millis;
    for (Entry each : entries) {
      InboundDelivery d = each.delivery;
      if (d.stage() != null && d.received().isRevoked()) {
        d.channel().link().forget(d.received());
        acknowledger.remove(d, Outcome.REQUEUED);
      }
    }
    entries.removeIf(each -> each.delivery.stage() == null);
  }

  @Override
  public List<Finding> findings(long now) {
    return state.locked(() -> areInTheWay() ? List.of(finding()) : List.of());
  }

  private boolean areInTheWay() {
    return 2 * unsettled.count(Stage.EARLY) > waiting.blocked() && !prefetch.mayPoll();
  }

  private Finding finding() {
    Entry first = entries.element();
    long millis = Math.max(0, first.dueMillis - System.currentTimeMillis());
    boolean delayedByBroker = first.delivery.received().isDelayedByBroker();
    return new Finding(
        "delayed-messages-waiting",
        "later messages must wait, because the consumer is full of "
            + count(unsettled.count(Stage.EARLY), "message")
            + " whose deliverAfter has not ended",
        List.of(
            "the next one is due in " + time(Duration.ofMillis(millis)),
            delayedByBroker
                ? "the broker has delivered them before their time, by the clock of this machine"
                : "the broker delays no messages for an Exclusive or Failover subscription"),
        (delayedByBroker
                ? "check the clocks of this machine and the broker, and that the broker has delayed"
                    + " delivery switched on."
                : "use orderedBy instead of ordered(), or publish delayed messages to a topic of"
                    + " their own.")
            + " If they are large, raise memoryLimit");
  }
}
