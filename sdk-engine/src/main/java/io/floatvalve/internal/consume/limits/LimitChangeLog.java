package io.floatvalve.internal.consume.limits;

import io.floatvalve.internal.consume.state.ConsumerTimer;
import io.floatvalve.internal.event.Printable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes a debug line for each change of a consumer's prefetch, back-off or window, so that an
 * operator can see why a limit has its value. For example: {@code consumer 'orders': prefetch 4 ->
 * 2, because the handlers make no progress}.
 *
 * <p>The timer thread writes the lines, because callers may hold the consumer's lock. While debug
 * is off, nothing is formatted or allocated.
 *
 * @param consumer the name with which each line begins
 */
public record LimitChangeLog(String consumer, ConsumerTimer timer) {
  private static final Logger LOG = LoggerFactory.getLogger(LimitChangeLog.class);

  public boolean isEnabled() {
    return LOG.isDebugEnabled();
  }

  /** Logs a change, if the values differ. {@code Integer.MAX_VALUE} stands for no limit. */
  void changed(String what, long from, long to, String reason) {
    if (from != to && isEnabled()) {
      write(what + " " + text(from) + " -> " + text(to) + ", because " + reason);
    }
  }

  public void write(String change) {
    timer.runSoon(() -> LOG.debug("{}: {}", Printable.text(consumer), change));
  }

  private static String text(long limit) {
    return limit == Integer.MAX_VALUE ? "none" : Long.toString(limit);
  }
}
