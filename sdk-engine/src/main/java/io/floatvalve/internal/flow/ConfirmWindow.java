package io.floatvalve.internal.flow;

import org.jspecify.annotations.Nullable;

/**
 * Calculates how many messages a publisher may have sent without a confirm. This number is called
 * the window. No fixed number suits all situations. If it is too small, publishing is slow whenever
 * confirms are late. If it is too large, messages time out on a slow link or at a broker that
 * limits the rate (a quota), and nobody knows whether they were stored.
 *
 * <pre>
 *   window = min(maxInFlight, rate × horizon, the {@link BulkLimit})
 * </pre>
 *
 * <p>The <i>rate</i> is the number of messages that the broker confirms per second. It is measured
 * in periods of usually 1.2 s. The <i>horizon</i> is the time within which the broker should be
 * able to confirm the whole window, usually 6 s. The same formula limits the unconfirmed bytes.
 *
 * <p>For example, a service that publishes 100 messages per second has a window of 600, so confirms
 * can be 6 s late before a message has to wait. A loop under a quota of 20 messages per second has
 * a window of 120.
 *
 * <p>The window begins at 16 on a broker that can have quotas, and at 256 elsewhere, and then
 * {@linkplain #growth grows with each confirm}. So the first thousand small messages take five
 * round trips on Pulsar, and two on RabbitMQ. If the application has set a timeout, the first burst
 * under a quota can still end as {@code Unknown}, especially if several processes share a low one.
 *
 * <p>Retries, dead letters and replays have such windows too. Not thread-safe.
 */
public final class ConfirmWindow {
  static final long IDLE_NANOS = 500_000_000;
  private static final long NEARBY_NANOS = 10_000_000;

  /** One message without a confirm must not stop the others, however large it is. */
  private static final int ALWAYS_SENT = 2;

  private final int maxInFlight;
  private final boolean hasQuotas;
  private final ConfirmHorizon horizon;
  private final SendBacklog backlog;
  private final BulkLimit bulk;
  private final Limit messages;
  private final Limit bytes = new Limit(1, 1 << 20);

  private long lowestLatency = Long.MAX_VALUE / 4;
  private long periodBegan;
  private int describedSize; // the size at the last call of describeChange

  /** Creates the window of a new channel, whose messages must be confirmed within the timeout. */
  public ConfirmWindow(int maxInFlight, long timeoutNanos, boolean hasQuotas, long now) {
    this(hasQuotas ? 16 : 256, maxInFlight, timeoutNanos, hasQuotas, now);
  }

  ConfirmWindow(int first, int maxInFlight, long timeoutNanos, boolean hasQuotas, long now) {
    this.maxInFlight = maxInFlight;
    this.hasQuotas = hasQuotas;
    messages = new Limit(Math.min(first, 4), first);
    horizon = new ConfirmHorizon(timeoutNanos, hasQuotas);
    backlog = new SendBacklog(timeoutNanos, horizon, now);
    bulk = new BulkLimit(horizon.period(), now);
    periodBegan = now;
  }

  /** Returns what the same confirms say about the messages that wait to be sent. */
  public SendBacklog backlog() {
    return backlog;
  }

  /** Returns how many messages may be unconfirmed. */
  public int size() {
    return (int) Math.min(maxInFlight, Math.min(messages.size, bulk.messages()));
  }

  /** Returns whether a message may be sent while this many messages and bytes are unconfirmed. */
  public boolean maySend(int unconfirmed, long unconfirmedBytes) {
    return unconfirmed < size()
        && (unconfirmed < ALWAYS_SENT || unconfirmedBytes < Math.min(bytes.size, bulk.bytes()));
  }

  /**
   * Returns a text for the debug log with the previous size, the present size and its reason.
   * Returns null if the size is the same as at the last call.
   */
  public @Nullable String describeChange() {
    int before = describedSize;
    describedSize = size();
    return describedSize == before
        ? null
        : "confirm window " + before + " -> " + describedSize + " messages, because " + reason();
  }

  private String reason() {
    if (size() == maxInFlight) {
      return "that is maxInFlight";
    } else if (size() < messages.size) {
      return "a bulk load needs no more at its rate and latency";
    } else if (messages.hasGrown) {
      return "messages wait to be sent, and confirms arrive quickly";
    }
    return messages.rate == 0
        ? "there is no recent confirm rate"
        : "the broker has confirmed " + Math.round(messages.rate * 1e9) + " messages per second";
  }

  /**
   * Must be called when a message is sent while no other is unconfirmed. Idle time says nothing
   * about the rate. But a quota can have fallen in it, so a bulk load begins with a small window
   * again, unless the distance of the broker makes that slow.
   */
  public void sendingFirst(long now) {
    if (!backlog.exists() && backlog.silence(now) >= IDLE_NANOS) {
      boolean nearby = lowestLatency < NEARBY_NANOS;
      messages.restart(nearby ? BulkLimit.MIN_MESSAGES : Long.MAX_VALUE);
      bytes.restart(nearby ? BulkLimit.MIN_BYTES : Long.MAX_VALUE);
      bulk.restart(now, nearby);
      backlog.restart(now);
      horizon.restart();
      periodBegan = now;
    }
  }

  /**
   * Must be called whenever the broker confirms or nacks messages.
   *
   * @param count how many messages
   * @param size their payload bytes
   * @param latency their mean latency in nanoseconds
   * @param waiting whether other messages had to wait for this confirm
   */
  public void record(long now, int count, long size, long latency, boolean waiting) {
    long silence = backlog.silence(now);
    lowestLatency = Math.min(lowestLatency, latency);
    horizon.record(latency, silence, waiting);
    // A period ends just before a confirm, so that it includes the pause after a burst.
    if (now - periodBegan >= horizon.period()) {
      endPeriod(now, latency, waiting);
    }
    bulk.record(now, count, size, latency, waiting, !hasQuotas && silence > horizon.period());
    backlog.record(now, latency, waiting);
    double growth = waiting ? growth(count, latency, silence) : 0;
    messages.confirmed(count, growth);
    bytes.confirmed(size, growth);
  }

  /**
   * Returns how many places in the window each confirmed message justifies at once, because a burst
   * cannot wait for the end of a period.
   *
   * <p>A broker with a quota confirms a whole burst, and then stops reading until the quota has
   * recovered, so its quick confirms overstate its rate. Where that is possible, the window at most
   * triples in a round trip, or grows fivefold in one in which a period ends. Elsewhere, the
   * formula applies to what the period has confirmed so far.
   */
  private double growth(int count, long latency, long silence) {
    long period = horizon.period();
    if (hasQuotas) {
      return latency < period + Math.min(lowestLatency, horizon.nanos(true) / 2) ? 2 : 0;
    }
    // On a slow link, the first message after a silence may have needed all of it to arrive.
    double share = silence > period ? (count - 1.0) / count : 1;
    return share * horizon.nanos(true) / period;
  }

  private void endPeriod(long now, long latency, boolean waiting) {
    if (messages.inPeriod > 0) { // otherwise it shows only a delay, and no rate
      double messagesBefore = messages.rate;
      double bytesBefore = bytes.rate;
      // With mixed sizes, one limit lowers the other's rate, so they would keep each other small.
      boolean inTime = waiting && latency < horizon.nanos(true);
      boolean limitedInBytes = bytes.usedShare() > messages.usedShare();
      messages.endPeriod(now - periodBegan, waiting, inTime && limitedInBytes);
      bytes.endPeriod(now - periodBegan, waiting, inTime && !limitedInBytes);
      backlog.endPeriod(
          Math.min(messagesBefore, messages.rate),
          Math.min(bytesBefore, bytes.rate),
          latency,
          waiting);
    }
    periodBegan = now;
  }

  /**
   * Returns whether a latency is so close to the lowest one that the message cannot have waited
   * long behind others.
   */
  public boolean isPrompt(long latency) {
    return latency < 2 * lowestLatency + NEARBY_NANOS;
  }

  /** The product of rate and horizon, in messages or in bytes. */
  private final class Limit {
    private final long min;
    private final long first;
    private long size;
    private double justified; // the size that the confirms of this period allow
    private boolean hasGrown; // in this period
    private long inPeriod;
    private double rate; // per nanosecond, during the last period

    Limit(long min, long first) {
      this.min = min;
      this.first = first;
      size = first;
    }

    double usedShare() {
      return inPeriod / (double) size;
    }

    void confirmed(long amount, double growth) {
      inPeriod += amount;
      justified += amount * growth;
      hasGrown |= justified > size;
      size = Math.max(size, (long) justified);
    }

    /**
     * Before a backlog, the rate is that of the application, and the broker may be much faster. A
     * period in which confirms began to be late shows even less, so the better one of two counts.
     */
    void endPeriod(long nanos, boolean waiting, boolean keepsItsSize) {
      double before = rate;
      rate = inPeriod / (double) nanos;
      long product = (long) ((waiting ? rate : Math.max(rate, before)) * horizon.nanos(waiting));
      long lowest = waiting && backlog.hasLastedAPeriod() ? min : first;
      size =
          Math.max(
              keepsItsSize ? size : lowest,
              waiting && hasQuotas ? Math.min(3 * size, product) : product);
      justified = hasQuotas ? size : 0;
      hasGrown = false;
      inPeriod = 0;
    }

    void restart(long max) {
      size = Math.min(size, max);
      justified = Math.min(justified, (double) size);
      hasGrown = false;
      inPeriod = 0;
      rate = 0;
    }
  }
}
