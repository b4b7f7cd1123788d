package io.floatvalve.internal.flow;

/**
 * The {@link ConfirmWindow} for messages that are moved by republishing them, such as replayed dead
 * letters. Each unconfirmed one becomes a duplicate if the process ends. So the window exceeds a
 * usual size only while confirms take longer than 100 ms. It then doubles in each round trip, up to
 * 1,000. Not thread-safe.
 */
public final class MoveWindow {
  public static final int MAX = 1_000;
  private static final long QUICK_NANOS = 100_000_000;
  private static final long TIMEOUT_NANOS = 30_000_000_000L;

  private final ConfirmWindow window;
  private final int usual;
  private int allowed;

  /** Begins with one message if the broker may have a quota, which can be very low. */
  public MoveWindow(int usual, boolean hasQuotas, long now) {
    window = new ConfirmWindow(hasQuotas ? 1 : usual, MAX, TIMEOUT_NANOS, hasQuotas, now);
    this.usual = usual;
    allowed = usual;
  }

  public int size() {
    return Math.min(allowed, window.size());
  }

  /** Takes the values of {@link ConfirmWindow#record}. */
  public void record(long now, int count, long latency, boolean waiting) {
    if (count == 0) {
      return;
    }
    if (latency <= QUICK_NANOS) {
      allowed = usual;
    } else if (waiting) {
      allowed = Math.min(MAX, allowed + count);
    }
    window.record(now, count, 0, latency, waiting);
  }
}
