package io.floatvalve.internal.consume.diagnosis;

import io.floatvalve.internal.consume.handle.HandlerTimeout;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.UnsettledDeliveries;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Stage;
import io.floatvalve.internal.health.ConsumerSnapshot.Overdue;
import io.floatvalve.internal.health.LastCalls;
import io.floatvalve.internal.health.TextFormat;
import io.floatvalve.internal.util.HandlerPublishes;
import io.floatvalve.internal.util.ThreadNames;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * Finds messages that have been in a handler for too long, so that an operator learns which message
 * and which thread hang. It only reports them; {@link HandlerTimeout} is the class that interrupts
 * handlers.
 *
 * <p>It creates the texts of the event {@code HANDLER_SLOW}: when a handler has run for the warning
 * time, and again each time that its running time has doubled. With a warning time of 30 s, that is
 * after 30, 60 and 120 s, and so on. It also lists the overdue messages for {@code health()}.
 * Guarded by the consumer's lock.
 */
final class SlowHandlers {

  private static final int MAX_SAMPLES = 8;

  private final UnsettledDeliveries unsettled;
  private final long warningNanos;
  private long checkedNanos = System.nanoTime();

  SlowHandlers(UnsettledDeliveries unsettled, Duration handlerWarning) {

    this.unsettled = unsettled;
    this.warningNanos = handlerWarning.toNanos();
  }

  /**
   * Describes each slow handler once, and again whenever its running time has doubled. Called by
   * the timer.
   */
  List<String> warnings(long now) {
    List<String> slow = new ArrayList<>(0);

    for (InboundDelivery d = unsettled.oldest(); d != null; d = d.next()) {
      long age = d.nanosInHandler(now);
      if (d.inHandler()
          && warningStep(age) > warningStep(d.nanosInHandler(checkedNanos))
          && !awaitsConfirms(d)) {
        slow.add(describe(d, age));
      }
    }

    checkedNanos = now;
    return slow;
  }

  /**
   * Returns how many messages have been in a handler for longer than the limit, and the oldest of
   * them.
   */
  Overdue overdue(long now, LastCalls.Expectation expected) {
    Duration limit = expected.overdue();

    int count = 0;
    InboundDelivery oldest = null;
    for (InboundDelivery d = unsettled.oldest(); d != null; d = d.next()) {
      if (isRunning(d) && hasLasted(d, now, limit) && !awaitsConfirms(d)) {
        if (expected.isEstablished()) { // otherwise, all calls may turn out to be this long
          d.markOverdue();
        }
        count++;
        if (oldest == null) {
          oldest = d;
        }
      }
    }
    if (oldest == null) {
      return Overdue.NONE;
    }
    Thread thread = oldest.thread();
    return new Overdue(
        count,
        limit,
        name(oldest),
        oldest.key() == null ? "" : oldest.key().name(),
        Duration.ofNanos(oldest.nanosInHandler(now)),
        thread == null ? "" : ThreadNames.of(thread));
  }

  /**
   * A call can outlast its channel or its acknowledgement. {@link HandlerTimeout} reports the
   * abandoned ones, and an acknowledged message without a thread is not {@code not-acknowledged}.
   */
  private static boolean isRunning(InboundDelivery d) {
    return d.stage() == Stage.HANDLING
        || (d.inHandler() && !d.isAbandoned() && (d.thread() != null || d.channel().isLost()));
  }

  private static boolean awaitsConfirms(InboundDelivery d) {
    HandlerPublishes publishes = d.publishes();
    return d.stage() == Stage.CONFIRMING || (publishes != null && publishes.areAwaited());
  }

  /** A call stays overdue when the limit rises, as it does when another hung call ends. */
  private static boolean hasLasted(InboundDelivery d, long now, Duration limit) {
    return d.isOverdue() || d.nanosInHandler(now) >= limit.toNanos();
  }

  /** Returns a few threads whose calls have lasted for the limit. */
  Set<Thread> threadsToSample(long now, Duration limit) {
    Set<Thread> threads = new LinkedHashSet<>(); // the messages of a batch share one
    for (InboundDelivery d = unsettled.oldest();
        d != null && threads.size() < MAX_SAMPLES;
        d = d.next()) {
      Thread thread = d.thread();
      if (thread != null && hasLasted(d, now, limit)) {
        threads.add(thread);
      }
    }
    return threads;
  }

  private long warningStep(long age) {
    return Long.highestOneBit(Math.max(0, age) / warningNanos);
  }

  /** The single calls of a failed batch take long together, although none of them may be slow. */
  private static String name(InboundDelivery d) {
    String message = d.describe();
    return d.isInSplitBatch()
        ? "the failed batch of " + message + ", which is repeated with one call for each message,"
        : message;
  }

  private static String describe(InboundDelivery d, long age) {
    Thread thread = d.thread();
    return name(d)
        + " has been in its handler for "
        + TextFormat.time(Duration.ofNanos(age))
        + (thread == null
            ? "; its CompletionStage is not complete"
            : ", in thread "
                + ThreadNames.of(thread)
                + "; explain() shows where slow handlers wait");
  }
}
