package io.floatvalve.internal.consume.statistics;

import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.ConsumerTimer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Notices that the function of {@code orderedBy} has not found a key in any message, so that only
 * one handler works. Guarded by the consumer's lock.
 */
public final class MissingKeys {
  public static final String REMEDY =
      "set a key when you publish, or let the function of orderedBy read it from a header or the payload";

  private static final Logger LOG = LoggerFactory.getLogger(MissingKeys.class);

  /** A few messages without a key are normal. */
  private static final int WARN_AT = 100;

  private final ConsumerSettings settings;
  private final ConsumerTimer timer;
  private long withoutKey;
  private boolean anyKey;

  public MissingKeys(ConsumerContext context) {
    this.settings = context.settings();
    this.timer = context.timer();
  }

  public void record(@Nullable String key) {
    anyKey |= key != null;
    if (!anyKey && ++withoutKey == WARN_AT && settings.concurrency() > 1) {
      timer.runSoon(this::warn);
    }
  }

  public boolean areAllMissing() {
    return !anyKey && withoutKey > 0;
  }

  private void warn() {
    LOG.warn(
        "{}: orderedBy has found no key in the first {} messages, so only one handler runs. To run more, {}",
        settings.displayName(),
        WARN_AT,
        REMEDY);
  }
}
