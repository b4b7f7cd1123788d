package io.floatvalve.internal.consume.state;

import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The list of all messages that a consumer has polled and not yet finished with, oldest first, each
 * with its {@link Stage}. It keeps the number of messages and bytes in each stage, a queue of those
 * that are ready to start, and one of due retries. It also counts the {@link Outcome} of each
 * message that leaves.
 *
 * <p>The memory limit, the prefetch, the metrics and closing all rely on these numbers. This class
 * sends nothing to the broker. Guarded by the consumer's lock.
 */
@SuppressWarnings("EnumOrdinal") // called for each message, so arrays are used instead of EnumMap
public final class UnsettledDeliveries {
  /** The state of a delivery. */
  public enum Stage {
    /** Has arrived before the end of its {@code deliverAfter}, and waits in memory. */
    EARLY,
    /** Waits for a free handler, or for an earlier message with the same key. */
    WAITING,
    /** Is in a handler, or was returned to the caller of a pull consumer. */
    HANDLING,
    /** Was handled, and waits until the broker has confirmed its reply or its publishes. */
    CONFIRMING,
    /** Has failed, and waits until it is published to the retry queue or as a dead letter. */
    FAILED,
    /**
     * Has failed and waits in memory for its next attempt, or waits for a failed message with the
     * same key.
     */
    DELAYED,
    /** Was acknowledged, or its channel was lost, but its handler is still running. */
    SETTLED_IN_HANDLER
  }

  /** How the handling of a message ended. */
  public enum Outcome {
    ACKNOWLEDGED,
    /** Was republished for a retry, and the original was acknowledged. */
    RETRIED,
    DEAD_LETTERED,
    /** Was acknowledged, although it was not processed. */
    DISCARDED,
    REQUEUED,
    /** The channel was lost before the message was acknowledged. The broker redelivers it. */
    LOST
  }

  /** The state of a delivery that only {@link UnsettledDeliveries} changes. */
  public abstract static class Entry {
    private @Nullable Stage stage;
    private @Nullable InboundDelivery previous;
    private @Nullable InboundDelivery next;
    private boolean inHandler;
    private boolean wasDueRetry;
    private long startedNanos;
    private @Nullable Thread thread;

    /** Returns null if the delivery is settled. */
    public final @Nullable Stage stage() {
      return stage;
    }

    /** Returns the delivery that was polled after this one. */
    public final @Nullable InboundDelivery next() {
      return next;
    }

    public final boolean inHandler() {
      return inHandler;
    }

    /** Returns the time at which the application received the message. */
    public final long startedNanos() {
      return startedNanos;
    }

    /** Returns the thread that runs the handler; null after a non-blocking handler has returned. */
    public final @Nullable Thread thread() {
      return thread;
    }
  }

  /*
   * A linked list whose links are fields of the deliveries, so adding and removing allocates
   * nothing. A delivery is in the list if its stage is not null.
   */
  private @Nullable InboundDelivery first;
  private @Nullable InboundDelivery last;
  private final int[] counts = new int[Stage.values().length];
  private final long[] outcomes = new long[Outcome.values().length];
  private final ArrayDeque<InboundDelivery> ready = new ArrayDeque<>();
  private final ArrayDeque<InboundDelivery> dueRetries = new ArrayDeque<>(0);
  private boolean firstIsKept;
  private int startedRetries;
  private int inHandlers; // including those that have left the list
  private final long[] bytes = new long[Stage.values().length];
  private long received;
  private long retriedLocally;
  private final BooleanSupplier isLocked; // only for assertions

  UnsettledDeliveries(BooleanSupplier isLocked) {
    this.isLocked = isLocked;
  }

  public void add(InboundDelivery d, Stage stage) {
    entry(d).stage = stage;
    link(last, d);
    link(d, null);
    adjustCounts(d, stage, 1);
    received++;
  }

  /**
   * Records that the application receives a message. {@code thread} is null for a pull consumer.
   */
  public void start(InboundDelivery d, @Nullable Thread thread, long now) {
    changeStage(d, Stage.HANDLING);
    setInHandler(d, thread != null);
    entry(d).thread = thread;
    entry(d).startedNanos = now;
  }

  /** Records that a handler has returned a stage that completes later. */
  public void leaveThread(InboundDelivery d) {
    assert isLocked.getAsBoolean();
    entry(d).thread = null;
  }

  public void leaveHandler(InboundDelivery d) {
    leaveThread(d);
    setInHandler(d, false);
  }

  private void setInHandler(InboundDelivery d, boolean inHandler) {
    if (d.inHandler() != inHandler) {
      inHandlers += inHandler ? 1 : -1;
      entry(d).inHandler = inHandler;
    }
  }

  /**
   * Returns whether a delivery in a handler passes a test. The search begins with the newest,
   * because thousands of older ones may wait for a confirm or a retry.
   */
  public boolean anyInHandler(Predicate<InboundDelivery> test) {
    int left = inHandlers;
    for (InboundDelivery d = last; d != null && left > 0; d = entry(d).previous) {
      if (d.inHandler()) {
        if (test.test(d)) {
          return true;
        }
        left--;
      }
    }
    return false;
  }

  public void changeStage(InboundDelivery d, Stage to) {
    if (d.stage() != null) {
      adjustCounts(d, d.stage(), -1);
      adjustCounts(d, to, 1);
      entry(d).stage = to;
    }
  }

  /** Replaces the delivery of a failed attempt with the delivery for the next attempt. */
  public void replace(InboundDelivery d, InboundDelivery replacement, Stage stage) {
    if (d.stage() == null) {
      return;
    }
    adjustCounts(d, d.stage(), -1);
    adjustCounts(replacement, stage, 1);
    entry(replacement).stage = stage;
    link(entry(d).previous, replacement);
    link(replacement, entry(d).next);
    unlink(d);
    retriedLocally += replacement.attempt() - d.attempt();
  }

  /** Lets another delivery count instead of one whose handler is still running. */
  public void passOn(InboundDelivery d, InboundDelivery replacement) {
    changeStage(d, Stage.SETTLED_IN_HANDLER);
    entry(replacement).stage = Stage.FAILED;
    adjustCounts(replacement, Stage.FAILED, 1);
    link(replacement, entry(d).next);
    link(d, replacement);
  }

  /**
   * Counts the outcome of a delivery whose handler is still running. The delivery stays in the
   * list.
   */
  public void countOutcomeInHandler(InboundDelivery d, Outcome outcome) {
    if (d.stage() != null && d.stage() != Stage.SETTLED_IN_HANDLER) {
      changeStage(d, Stage.SETTLED_IN_HANDLER);
      outcomes[outcome.ordinal()]++;
    }
  }

  /**
   * Removes a delivery from this list and counts its outcome. Sends nothing to the broker. Does
   * nothing if the delivery is not in the list.
   */
  public void remove(InboundDelivery d, Outcome outcome) {
    if (d.stage() == null) {
      return;
    }
    if (d.stage() != Stage.SETTLED_IN_HANDLER) {
      outcomes[outcome.ordinal()]++;
    }
    adjustCounts(d, d.stage(), -1);
    link(entry(d).previous, entry(d).next);
    unlink(d);
  }

  /** Gives access to the private fields of the superclass. */
  private static Entry entry(InboundDelivery d) {
    return d;
  }

  private void link(@Nullable InboundDelivery before, @Nullable InboundDelivery after) {
    if (before == null) {
      first = after;
    } else {
      entry(before).next = after;
    }
    if (after == null) {
      last = before;
    } else {
      entry(after).previous = before;
    }
  }

  private static void unlink(InboundDelivery d) {
    entry(d).stage = null;
    entry(d).previous = null;
    entry(d).next = null;
  }

  /** Must be called when a delivery no longer has to wait. {@link #pollReady} then returns it. */
  public void addReady(InboundDelivery d) {
    changeStage(d, Stage.WAITING);
    ready.add(d);
  }

  /** Undoes {@link #pollReady}. */
  public void keepReady(InboundDelivery d) {
    assert isLocked.getAsBoolean();
    ready.addFirst(d);
    firstIsKept = true;
  }

  /** Returns whether the next ready delivery has had its turn, and waits for something else. */
  public boolean hasKept() {
    assert isLocked.getAsBoolean();
    return firstIsKept;
  }

  /**
   * Must be called when the delay of a retry has ended. Until its turn, it stays {@code DELAYED},
   * so that it does not take the space of new messages in the prefetch.
   */
  public void addDueRetry(InboundDelivery d) {
    assert isLocked.getAsBoolean();
    if (d.stage() == Stage.DELAYED) {
      entry(d).wasDueRetry = true;
      dueRetries.add(d);
    }
  }

  public int dueRetries() {
    assert isLocked.getAsBoolean();
    return dueRetries.size();
  }

  /** Returns the next delivery that was passed to {@link #addDueRetry}, or null. */
  public @Nullable InboundDelivery pollDueRetry() {
    assert isLocked.getAsBoolean();
    return pollUnsettled(dueRetries);
  }

  /** Returns how many deliveries wait only for a handler or a rate limit. */
  public int ready() {
    assert isLocked.getAsBoolean();
    return ready.size();
  }

  public void clearReady() {
    assert isLocked.getAsBoolean();
    ready.clear();
    dueRetries.clear();
    firstIsKept = false;
  }

  /** Returns the next delivery that was passed to {@link #addReady}, or null. */
  public @Nullable InboundDelivery pollReady() {
    assert isLocked.getAsBoolean();
    firstIsKept = false;
    return pollUnsettled(ready);
  }

  /** Skips messages that were requeued meanwhile, or whose channel was lost. */
  private static @Nullable InboundDelivery pollUnsettled(ArrayDeque<InboundDelivery> queue) {
    InboundDelivery next = queue.poll();
    while (next != null && next.stage() == null) {
      next = queue.poll();
    }
    return next;
  }

  public @Nullable InboundDelivery oldest() {
    assert isLocked.getAsBoolean();
    return first;
  }

  /** Returns whether a message waits in memory that keeps failing while others succeed. */
  public boolean anyKeepsFailing() {
    assert isLocked.getAsBoolean();
    for (InboundDelivery d = first; d != null; d = d.next()) {
      if (d.stage() == Stage.DELAYED && d.outage().keepsFailing()) {
        return true;
      }
    }
    return false;
  }

  public int count(Stage stage) {
    assert isLocked.getAsBoolean();
    return counts[stage.ordinal()];
  }

  public int unacknowledged() {
    return count(Stage.WAITING) + count(Stage.HANDLING) + pending();
  }

  /** Returns how many messages have failed, or wait for a failed message with the same key. */
  public int failed() {
    return count(Stage.FAILED) + count(Stage.DELAYED);
  }

  /** Returns how many messages wait for a delay, or are in the attempt that they waited for. */
  public int delayedOrRetrying() {
    return count(Stage.EARLY) + count(Stage.DELAYED) + startedRetries;
  }

  /**
   * Returns how many messages need no handler now: the early and the failed ones, and those that
   * await confirms.
   */
  public int pending() {
    return count(Stage.EARLY) + failed() + count(Stage.CONFIRMING);
  }

  /** Returns the bytes of the messages that are waiting or in a handler. */
  public long bytes() {
    assert isLocked.getAsBoolean();
    return bytes[Stage.WAITING.ordinal()] + bytes[Stage.HANDLING.ordinal()];
  }

  public long bytesInHandlers() {
    assert isLocked.getAsBoolean();
    return bytes[Stage.HANDLING.ordinal()];
  }

  /** Returns the bytes of the messages that {@link #pending} counts. */
  public long pendingBytes() {
    assert isLocked.getAsBoolean();
    return bytes[Stage.EARLY.ordinal()]
        + bytes[Stage.FAILED.ordinal()]
        + bytes[Stage.DELAYED.ordinal()]
        + bytes[Stage.CONFIRMING.ordinal()];
  }

  /** Returns the bytes of the unacknowledged messages that are not in a handler. */
  public long waitingBytes() {
    return bytes[Stage.WAITING.ordinal()] + pendingBytes();
  }

  public long received() {
    assert isLocked.getAsBoolean();
    return received;
  }

  /** Returns how many retries used the original message, without republishing it. */
  public long retriedLocally() {
    assert isLocked.getAsBoolean();
    return retriedLocally;
  }

  /** Returns how many messages have an outcome. */
  public long settled() {
    assert isLocked.getAsBoolean();
    return Arrays.stream(outcomes).sum();
  }

  public long count(Outcome outcome) {
    assert isLocked.getAsBoolean();
    return outcomes[outcome.ordinal()];
  }

  private void adjustCounts(InboundDelivery d, Stage stage, int change) {
    assert isLocked.getAsBoolean();
    counts[stage.ordinal()] += change;
    bytes[stage.ordinal()] += (long) change * d.size();
    if (entry(d).wasDueRetry && stage != Stage.DELAYED) {
      startedRetries += change;
    }
  }
}
