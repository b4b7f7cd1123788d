package io.floatvalve.internal.flow;

/**
 * Decides how many messages and bytes the broker can confirm in time. So many may be unconfirmed,
 * and half as many may wait to be sent. This amount is called the room. Not thread-safe.
 *
 * <ol>
 *   <li><b>The room is what the broker confirms in a fifth of the timeout</b>, at the rate of the
 *       last second in which messages waited.
 *   <li><b>A confirm may be on credit.</b> A broker with a quota confirms all that it has read, and
 *       then reads nothing until its quota has paid for that. So a rate is measured from one answer
 *       to just before a later one, and the room at most triples in a round trip. Then no message
 *       waits for half the timeout.
 *   <li><b>A quota can fall</b> while nothing is sent. So a burst to a broker nearby begins with a
 *       thousand messages at most. At a distance, that would cost too much time.
 *   <li><b>Silence says nothing about a rate.</b> If it lasts longer than a quota explains, the
 *       room no longer limits the waiting messages.
 * </ol>
 */
public final class Pace {
  private static final long MILLI = 1_000_000;
  private static final long SECOND = 1_000 * MILLI;
  private static final long MIB = 1 << 20;

  private static final int HORIZONS_PER_TIMEOUT = 5;
  private static final int PERIODS_PER_HORIZON = 5;

  /** A broker that reads nothing for long also misses the heartbeats. */
  private static final long MAX_HORIZON_NANOS = 6 * SECOND;

  /** A busy broker can need so long for any message, and less room would not help. */
  private static final long MIN_HORIZON_NANOS = 2 * SECOND;

  private static final long IDLE_NANOS = 500 * MILLI;
  private static final long NEARBY_NANOS = 10 * MILLI;

  /** One message without an answer must not stop the others, however large it is. */
  private static final int ALWAYS_SENT = 2;

  /** The room in one unit: messages or bytes. */
  private static final class Room {
    private final long min;
    private final long waitingAtFirst;
    private final long burst;
    private long size;
    private long unearned; // the part of the first room that no confirm has justified yet
    private long confirmed; // in the current period
    private long measured;
    private long measuredBefore;

    Room(long min, long first, long waitingAtFirst, long burst) {
      this.min = min;
      this.size = first;
      this.unearned = first;
      this.waitingAtFirst = waitingAtFirst;
      this.burst = burst;
    }

    void grow(long amount) {
      long growth = (size < burst ? 2 : 1) * amount;
      long repaid = Math.min(unearned, growth);
      unearned -= repaid;
      size = Math.min(Long.MAX_VALUE / 4, size + growth - repaid);
    }

    void measure(double periodsPerHorizon) {
      measuredBefore = measured;
      measured = (long) (confirmed * periodsPerHorizon);
      size = Math.max(min, Math.min(3 * size, measured));
      unearned = 0;
    }

    void beginBurst() {
      size = Math.min(size, burst);
    }

    /** A waiting message cannot be taken back, so a rate must be seen twice to lower the limit. */
    long forWaiting(int fullPeriods) {
      return switch (fullPeriods) {
        case 0 -> Math.max(waitingAtFirst, size);
        case 1 -> Math.max(waitingAtFirst, measured / 2);
        default -> Math.max(min, Math.min(measured, measuredBefore) / 2);
      };
    }
  }

  private final long timeoutNanos;
  private final Room messages = new Room(4, 16, 64, 1_000);
  private final Room bytes = new Room(1, MIB, 4 * MIB, 8 * MIB);

  private long minLatencyNanos = -1; // negative until the first answer
  private long lastLatencyNanos;
  private long heardNanos; // the last answer, or the end of an idle time
  private boolean waited; // whether messages waited at the last answer
  private boolean delaysOthers;
  private long periodStartNanos;
  private int fullPeriods; // how many of the last two periods ended while messages waited
  private long periodLatencyNanos; // of the answer that ended the last period
  private long lastingLatencyNanos; // the lower one of the last two periods

  /** Creates the rule for a new channel, whose messages must be confirmed within the timeout. */
  public Pace(long timeoutNanos, long now) {
    this.timeoutNanos = timeoutNanos;
    heardNanos = now;
    periodStartNanos = now;
  }

  /** Must be called when a message is sent while no other is unconfirmed. */
  public void sendingFirst(long now) {
    if (waited || now - heardNanos < IDLE_NANOS) {
      return;
    }
    if (minLatencyNanos < NEARBY_NANOS) {
      messages.beginBurst();
      bytes.beginBurst();
    }
    heardNanos = now;
    fullPeriods = 0;
    beginPeriod(now);
  }

  /**
   * Must be called for each answer of the broker.
   *
   * @param count how many messages it confirms or refuses
   * @param size their payload bytes
   * @param latencyNanos their mean latency
   * @param waiting whether more messages wait to be sent
   */
  public void answered(long now, int count, long size, long latencyNanos, boolean waiting) {
    if (minLatencyNanos < 0 || latencyNanos < minLatencyNanos) {
      minLatencyNanos = latencyNanos;
    }
    long period = periodNanos();
    if (now - periodStartNanos >= period) {
      endPeriod(now, latencyNanos, waiting);
    }
    messages.confirmed += count;
    bytes.confirmed += size;
    if (waiting && latencyNanos < period) {
      messages.grow(count);
      bytes.grow(size);
    }
    lastLatencyNanos = latencyNanos;
    heardNanos = now;
    waited = waiting;
  }

  private void endPeriod(long now, long latencyNanos, boolean waiting) {
    if (waiting && isPrompt(latencyNanos) && messages.confirmed == 0) {
      beginPeriod(now); // nothing was measured but the distance
      return;
    }
    if (waiting) {
      double periodsPerHorizon = horizonNanos() / (double) (now - periodStartNanos);
      messages.measure(periodsPerHorizon);
      bytes.measure(periodsPerHorizon);
    }
    fullPeriods = waiting ? Math.min(2, fullPeriods + 1) : 0;
    lastingLatencyNanos = Math.min(latencyNanos, periodLatencyNanos);
    periodLatencyNanos = latencyNanos;
    beginPeriod(now);
  }

  private void beginPeriod(long now) {
    periodStartNanos = now;
    messages.confirmed = 0;
    bytes.confirmed = 0;
  }

  /** Less room would not make a distant broker answer sooner. */
  private long horizonNanos() {
    return Math.max(usualHorizonNanos(), 4 * minLatencyNanos);
  }

  private long longestPauseNanos() {
    return 3 * horizonNanos();
  }

  private long periodNanos() {
    return Math.max(usualHorizonNanos() / PERIODS_PER_HORIZON, 2 * minLatencyNanos);
  }

  private long usualHorizonNanos() {
    long share = Math.min(MAX_HORIZON_NANOS, timeoutNanos / HORIZONS_PER_TIMEOUT);
    return Math.max(share, Math.min(MIN_HORIZON_NANOS, timeoutNanos / 2));
  }

  /** Returns whether an answer has hardly waited behind others. */
  public boolean isPrompt(long latencyNanos) {
    return latencyNanos < 2 * minLatencyNanos + NEARBY_NANOS;
  }

  /** One slow period can be a single pause of the broker. */
  private boolean isMeasured() {
    return fullPeriods == 2;
  }

  /** Returns whether a message may be sent beside so many unconfirmed ones. */
  public boolean maySend(int unconfirmed, long unconfirmedBytes) {
    long parts = delaysOthers ? PERIODS_PER_HORIZON : 1;
    return unconfirmed < ALWAYS_SENT
        || (parts * unconfirmed < messages.size && parts * unconfirmedBytes < bytes.size);
  }

  /** Sets whether other publishers wait behind a limited one, which then uses less of its room. */
  public void setDelaysOthers(boolean delays) {
    delaysOthers = delays;
  }

  /** Returns whether another message may join so many that wait to be sent. */
  public boolean mayWait(long waiting, long waitingBytes, long now) {
    return hasRoomFor(waiting, waitingBytes)
        || now - heardNanos > (waited ? longestPauseNanos() : horizonNanos() / 2);
  }

  /** Like {@link #mayWait}, but also if the broker is silent. */
  public boolean hasRoomFor(long waiting, long waitingBytes) {
    return waiting < messages.forWaiting(fullPeriods)
        && waitingBytes < bytes.forWaiting(fullPeriods);
  }

  /** Returns the time that a message must have left to be sent. Zero unless a backlog lasts. */
  public long nanosToConfirm() {
    return isMeasured() && waited
        ? Math.min(timeoutNanos / 2, Math.max(timeoutNanos / 10, 3 * lastingLatencyNanos))
        : 0;
  }

  /** Returns whether the broker delays the connection, as it does when a burst meets a quota. */
  public boolean isPausing(long now) {
    long silence = now - heardNanos;
    long explained =
        Math.min(longestPauseNanos(), isMeasured() ? 4 * periodLatencyNanos : Long.MAX_VALUE);
    return waited && Math.max(silence, lastLatencyNanos) > IDLE_NANOS && silence < explained;
  }
}
