package io.floatvalve.internal.flow;

/**
 * Keeps the {@link ConfirmWindow} of a bulk load as small as its rate allows, so that the other
 * publishers on the connection do not wait long behind it. The limit applies only while messages
 * wait to be sent, or have just been waiting.
 *
 * <pre>
 * limit = max(1,000 messages or 8 MiB, rate × max(75 ms, 3 × base latency))
 * </pre>
 *
 * <p>The <i>base latency</i> is the time from sending to the confirm for a message that does not
 * wait behind others. The rate is measured in rounds of 75 ms, and at least of a round trip. For
 * example, a load that a nearby RabbitMQ confirms at 30,000 messages per second gets 2,250. A
 * distant broker needs the larger window, because a classic queue can confirm 2,000 messages in one
 * frame and then sit idle.
 *
 * <p>If confirms suddenly become much slower during a load, the limit can stay too small. In a
 * simulation, a change from 40 to 500 ms left a fifth of the possible rate.
 *
 * <p>Not thread-safe.
 */
final class BulkLimit {
  static final long MIN_MESSAGES = 1_000;
  static final long MIN_BYTES = 8 << 20;
  private static final long ROUND_NANOS = 75_000_000;
  private static final long SLOW_NANOS = 100_000_000;

  private final long lingerNanos;
  private long messages = MIN_MESSAGES;
  private long bytes = MIN_BYTES;
  private boolean applies = true;
  private long waitedNanos; // when messages last waited, or when a burst may have begun
  private long baseLatency = Long.MAX_VALUE / 4;
  private long unloadedLatency; // that of the last round; 0 if the load may have raised it

  private long roundBegan;
  private long roundLatency = Long.MAX_VALUE; // the lowest one
  private long roundMessages;
  private long roundBytes;

  /** {@code lingerNanos} is how long the limit still applies after messages have waited. */
  BulkLimit(long lingerNanos, long now) {
    this.lingerNanos = lingerNanos;
    waitedNanos = now;
    roundBegan = now;
  }

  long messages() {
    return applies ? messages : Long.MAX_VALUE;
  }

  long bytes() {
    return applies ? bytes : Long.MAX_VALUE;
  }

  /** Must be called at the end of an idle time. */
  void restart(long now, boolean fromTheMinimum) {
    if (fromTheMinimum) {
      messages = MIN_MESSAGES;
      bytes = MIN_BYTES;
    }
    applies = true;
    waitedNanos = now;
    beginRound(now);
  }

  /**
   * Takes the values of {@link ConfirmWindow#record}.
   *
   * @param late whether the broker has been silent for long before this confirm. The others have to
   *     wait anyway then, so the limit is lifted for a round
   */
  void record(long now, int count, long size, long latency, boolean waiting, boolean late) {
    baseLatency = Math.min(baseLatency, latency);
    roundLatency = Math.min(roundLatency, latency);
    if (now - roundBegan >= Math.max(ROUND_NANOS, baseLatency)) {
      endRound(now);
    }
    if (late) {
      messages = Long.MAX_VALUE;
      bytes = Long.MAX_VALUE;
    }
    roundMessages += count;
    roundBytes += size;
    waitedNanos = waiting ? now : waitedNanos;
    applies = now - waitedNanos < lingerNanos;
  }

  /**
   * The base latency rises only if two rounds were slow while the limit was at its minimum or did
   * not apply. At a slow broker, that includes the wait behind this minimum.
   */
  private void endRound(long now) {
    long latency = applies && (messages > MIN_MESSAGES || bytes > MIN_BYTES) ? 0 : roundLatency;
    if (Math.min(latency, unloadedLatency) > SLOW_NANOS) {
      baseLatency = Math.min(latency, unloadedLatency);
    }
    unloadedLatency = latency;
    double share = Math.max(ROUND_NANOS, 3.0 * baseLatency) / (now - roundBegan);
    messages = Math.max(MIN_MESSAGES, (long) (roundMessages * share));
    bytes = Math.max(MIN_BYTES, (long) (roundBytes * share));
    beginRound(now);
  }

  private void beginRound(long now) {
    roundBegan = now;
    roundLatency = Long.MAX_VALUE;
    roundMessages = 0;
    roundBytes = 0;
  }
}
