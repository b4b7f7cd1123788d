package io.floatvalve.internal.consume.state;

import io.floatvalve.internal.flow.ConfirmWindow;
import io.floatvalve.internal.health.Finding;
import io.floatvalve.internal.health.rules.RateAdvice;
import io.floatvalve.internal.rate.BrokerLimitDetector;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Limits how many retries, or how many dead letters, a consumer's channel has published without a
 * confirm. A handler can fail much faster than a throttled broker stores messages, and the
 * unconfirmed ones would otherwise pile up.
 *
 * <p>The limit is the adaptive {@link ConfirmWindow} that publishers use. Messages beyond it wait
 * here for a confirm of earlier ones. When too many wait, the window {@linkplain #isFull is full},
 * and the consumer polls no new messages. For example, if the broker stores 100 retries a second
 * and every message fails, the consumer slows down to 100 messages a second. The slowdown is
 * reported as a finding.
 *
 * <p>There are two exceptions. After a failed publish, no message waits here until one is confirmed
 * again. And a broker that has stopped confirming altogether does not stop the polling.
 *
 * <p>Not thread-safe.
 */
public final class RepublishWindow {
  /**
   * Retries and dead letters have no timeout, but a consumer that closes waits this long for them.
   */
  private static final Duration TIME = Duration.ofSeconds(30);

  /** This many entries may wait before the rate of the broker is known. */
  private static final int MIN_WAITING = 64;

  /** A retry or dead letter. */
  public abstract static class Entry {
    private final int size;
    private long sentNanos;

    public Entry(int size) {
      this.size = size;
    }

    /** Passes it to the channel. Called without a lock. */
    public abstract void send();
  }

  private final String kind;
  private final ConfirmWindow window;
  private final BrokerLimitDetector limit;
  private final ArrayDeque<Entry> waiting = new ArrayDeque<>(0);
  private long waitingBytes;
  private int unconfirmed;
  private long unconfirmedBytes;
  private boolean failing; // each entry must then fail by itself, and not wait for the others

  /** {@code kind} names the messages in a finding, such as "retries". */
  RepublishWindow(String kind, boolean hasQuotas, long now) {
    this.kind = kind;
    // It grows as cautiously as under a quota, because a stop duplicates each unconfirmed message.
    window = new ConfirmWindow(Integer.MAX_VALUE, TIME.toNanos(), true, now);
    limit = new BrokerLimitDetector(hasQuotas, now);
  }

  /** Adds an entry. Returns those that the caller must send now. */
  public List<Entry> add(Entry entry, long now) {
    waiting.add(entry);
    waitingBytes += entry.size;
    return removeSendable(now);
  }

  /** Must be called once for each sent entry. Returns those that the caller must send now. */
  public List<Entry> ended(Entry entry, boolean confirmed, long now) {
    unconfirmed--;
    unconfirmedBytes -= entry.size;
    failing = !confirmed;
    if (confirmed) {
      window.record(now, 1, entry.size, now - entry.sentNanos, !waiting.isEmpty());
      limit.record(now, 1, entry.size, !waiting.isEmpty());
    }
    return removeSendable(now);
  }

  private List<Entry> removeSendable(long now) {
    List<Entry> sendable = new ArrayList<>(0);
    while (!waiting.isEmpty() && (failing || window.maySend(unconfirmed, unconfirmedBytes))) {
      if (unconfirmed == 0) {
        window.sendingFirst(now);
      }
      Entry next = waiting.remove();
      next.sentNanos = now;
      waitingBytes -= next.size;
      unconfirmed++;
      unconfirmedBytes += next.size;
      sendable.add(next);
    }
    return sendable;
  }

  /**
   * Returns whether the consumer should poll no new messages, because further failed ones would
   * only wait. A broker that confirms nothing at all does not stop the consumer.
   */
  public boolean isFull(long now) {
    boolean hasSpace =
        waiting.size() < Math.max(MIN_WAITING, window.size() / 2)
            && window.backlog().hasSpace(waiting.size(), waitingBytes);
    return !hasSpace && !window.backlog().isSilent(now);
  }

  /** Returns a text for the debug log if the window has changed since the last call. */
  public Optional<String> describeChange() {
    return Optional.ofNullable(window.describeChange()).map(change -> kind + ": " + change);
  }

  public Optional<Finding> finding(long now) {
    return Optional.ofNullable(limit.rate(now))
        .map(rate -> RateAdvice.copiesThrottled(kind, rate, waiting.size()));
  }
}
