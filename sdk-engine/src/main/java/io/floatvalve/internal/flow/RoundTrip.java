package io.floatvalve.internal.flow;

/**
 * Estimates the round trip between a consumer and its broker, and decides when to measure it. A
 * measurement is a {@code channel.flow} on RabbitMQ, where the consumers of a connection share the
 * estimate. On Pulsar, it is a request for the last message ID.
 *
 * <p>The estimate is the lowest measurement since the last reconnect, on Pulsar that of any
 * partition. It is 0 until there are three, so that a cold JVM or a single pause does not count.
 * For example, 900, 82 and 85 ms give 82 ms. If the brokers are at different distances, the nearest
 * one counts.
 *
 * <p>It never rises, because a response waits behind the messages of all who share the network. A
 * full network would otherwise raise the prefetch, and that would raise the estimate again. The
 * price is that a distance that grows on a living connection is not noticed. And a network that has
 * been full since the first measurement still counts as distance, so the consumer can prefetch
 * several seconds of work. A fixed {@code prefetch} avoids both.
 *
 * <p>Not thread-safe.
 */
public final class RoundTrip {
  private static final int MEASUREMENTS = 3;
  private static final int MESSAGES_BETWEEN = 32;
  private static final long INTERVAL_NANOS = 2_000_000_000L;

  /** Pulsar's client logs an error for each request that fails. */
  private static final long AFTER_FAILURE_NANOS = 30_000_000_000L;

  private long measurements;
  private long lowestNanos = Long.MAX_VALUE;
  private long lastNanos;
  private long dueNanos;
  private long receivedBefore;

  public RoundTrip(long now) {
    dueNanos = now;
  }

  /**
   * Each measurement is a request to the broker. So the next one is due only after 2 s, and after
   * 32 messages or a whole prefetch have arrived, which an idle consumer never reaches. The first
   * three do not wait for the 2 s.
   *
   * @param received counts all messages so far, here and in the methods below
   */
  public boolean isDue(long now, long received, int prefetch) {
    int needed = Math.max(1, Math.min(MESSAGES_BETWEEN, prefetch));
    return now - dueNanos >= 0 && received - receivedBefore >= needed;
  }

  public void measured(long now, long received, long nanos) {
    lastNanos = Math.max(1, nanos);
    lowerTo(nanos);
    measurements++;
    if (nanos() > 0) {
      dueNanos = now + INTERVAL_NANOS;
      receivedBefore = received;
    }
  }

  /** Takes a measurement that any consumer has made on the same connection. */
  public void lowerTo(long nanos) {
    lowestNanos = Math.min(lowestNanos, Math.max(1, nanos));
  }

  public void failed(long now, long received) {
    dueNanos = now + AFTER_FAILURE_NANOS;
    receivedBefore = received;
  }

  /** Returns the estimate; 0 if it is unknown. */
  public long nanos() {
    return measurements < MEASUREMENTS ? 0 : lowestNanos;
  }

  /** Returns the last measurement; 0 if there is none. */
  public long lastNanos() {
    return lastNanos;
  }
}
