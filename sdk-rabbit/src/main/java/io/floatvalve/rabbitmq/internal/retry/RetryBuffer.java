package io.floatvalve.rabbitmq.internal.retry;

import io.floatvalve.rabbitmq.internal.connection.ConnectionTimer;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Holds the messages that a consumer has received from its retry queue, while they wait for their
 * next attempt and while they are handled. They stay unacknowledged meanwhile, so the broker still
 * has them if the application crashes.
 *
 * <p>Each message is in one of four states: waiting (not due yet), ready (due), polled by the
 * engine, or reserved while {@link RetryMover} republishes it. Ready messages are polled by their
 * priority, and then in the order in which they became due. A message without a priority counts as
 * 4 in a quorum queue of RabbitMQ 4.3, as it does for the broker.
 *
 * <p>The lock of this object also guards most other classes of this package. Callers hold it,
 * except for {@link #readyCount}.
 */
final class RetryBuffer {
  private static final Comparator<RetryMessage> DUE_FIRST =
      Comparator.comparingLong((RetryMessage m) -> m.retryNanos)
          .thenComparingLong(m -> m.receivedNanos)
          .thenComparingLong(RetryMessage::tag);

  private final Set<RetryMessage> all = new LinkedHashSet<>();
  private final NavigableSet<RetryMessage> waiting = new TreeSet<>(DUE_FIRST);
  private final Set<RetryMessage> ready =
      new TreeSet<>(
          Comparator.comparingInt(RetryMessage::priority).reversed().thenComparing(DUE_FIRST));
  private final Set<RetryMessage> polled = new LinkedHashSet<>();
  private volatile int readyCount;
  private long bytes;
  private boolean anyPolled;

  void add(RetryMessage message) {
    all.add(message);
    waiting.add(message);
    bytes += message.bytes;
  }

  /** Returns false if the message was removed before. */
  boolean remove(RetryMessage message) {
    if (!all.remove(message)) {
      return false;
    }
    bytes -= message.bytes;
    polled.remove(message);
    reserve(message);
    return true;
  }

  void removeIf(Predicate<RetryMessage> filter) {
    select(filter).forEach(this::remove);
  }

  /** Keeps a message from the handlers. Returns false if it is neither waiting nor ready. */
  boolean reserve(RetryMessage message) {
    boolean found = ready.remove(message) || waiting.remove(message);
    readyCount = ready.size();
    return found;
  }

  /** Lets a polled or reserved message wait again. */
  void release(RetryMessage message) {
    if (all.contains(message)) {
      polled.remove(message);
      waiting.add(message);
    }
  }

  void releasePolled() {
    List.copyOf(polled).forEach(this::release);
  }

  /** Makes due messages ready. Returns whether there were any. */
  boolean promote(long now) {
    int before = ready.size();
    while (nextDueNanos() <= now) {
      ready.add(waiting.pollFirst());
    }
    readyCount = ready.size();
    return readyCount > before;
  }

  /** Lets the ready messages wait until the next {@link #promote}. */
  void demote() {
    waiting.addAll(ready);
    ready.clear();
    readyCount = 0;
  }

  @Nullable RetryMessage poll() {
    if (ready.isEmpty()) {
      return null;
    }
    RetryMessage next = ready.iterator().next();
    reserve(next);
    polled.add(next);
    anyPolled = true;
    return next;
  }

  /** Returns whether a message was polled since the last call of this method. */
  boolean anyPolledSinceLastCall() {
    boolean any = anyPolled;
    anyPolled = false;
    return any;
  }

  /** Returns how many ready messages were due before this time. */
  int readySince(long nanos) {
    return (int) ready.stream().filter(each -> each.retryNanos < nanos).count();
  }

  long nextDueNanos() {
    return waiting.isEmpty() ? ConnectionTimer.NEVER : waiting.first().retryNanos;
  }

  /** Returns messages in the order of their arrival. */
  List<RetryMessage> select(Predicate<RetryMessage> filter) {
    return all.stream().filter(filter).toList();
  }

  List<RetryMessage> dueLast(int limit, long afterNanos) {
    return waiting.descendingSet().stream()
        .limit(limit)
        .filter(each -> each.retryNanos > afterNanos)
        .toList();
  }

  /** Returns whether at least this many messages are due, including the polled ones. */
  boolean hasDue(int messages, long now) {
    int missing = Math.max(0, messages - ready.size() - polled.size());
    return waiting.stream().limit(missing).takeWhile(m -> m.retryNanos <= now).count() == missing;
  }

  int unpolled() {
    return all.size() - polled.size();
  }

  int readyCount() {
    return readyCount;
  }

  int size() {
    return all.size();
  }

  long bytes() {
    return bytes;
  }
}
