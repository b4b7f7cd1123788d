package io.floatvalve.internal.flow;

/**
 * Adapts the limit on unconfirmed messages to the confirm latency. The limit is called the window.
 * It must be large enough to keep the broker busy, and small enough that messages do not wait long
 * at the broker. A confirm or nack is called an answer. This class uses no clock, threads or locks.
 *
 * <p>With a window of {@code W} messages and a confirm latency of {@code R}, a publisher sends
 * {@code r = W / R} messages per second (Little's law). The <b>base latency</b> {@code B} is the
 * latency of a message that does not wait behind others at the broker. If the latency is far above
 * the base latency, the window is too large. After each round, the new window is computed from the
 * mean latency {@code R} of that round:
 *
 * <pre>
 *   target latency  T = B + max(0.75 min(B, 60 ms) + min(1.5 ms + 65 / r, 12 ms),
 *                               4 g^2 min(B, 60 ms))
 *   change          ln W += 0.5 clip(ln(T / R), -0.35, 0.7)
 *   stable at       W = r T
 * </pre>
 *
 * <ol>
 *   <li><b>Target latency.</b> It is above the base latency, because latencies vary, and because
 *       brokers confirm tens of messages together. The part {@code 65 / r} gives several publishers
 *       the same rate: a publisher with a lower rate has a higher target. Vegas (Brakmo and
 *       Peterson, 1994) and Copa (Arun and Balakrishnan, 2018) do the same.
 *   <li><b>Bursts.</b> A classic queue of RabbitMQ often confirms the whole window at once. Then
 *       the broker is idle until the next messages arrive. With a larger window, the broker is idle
 *       for a smaller part of the time. So the target is higher if one answer confirms a large
 *       share {@code g} of the window. If one answer confirms the whole window, the target is
 *       {@code 5 B}, and the broker is busy for 4/5 of the time.
 *   <li><b>Sole publisher.</b> A small window only makes messages wait in the send queue instead of
 *       at the broker. That helps other publishers of the connection. While there are none, the
 *       target is at least {@code B + min(25 ms + 2000 / r, 100 ms)}, so that the broker can work
 *       in large batches. The window starts to grow by a factor of up to 8, and halves in each
 *       round in which it is hardly used. Probes have another period, so that publishers with a low
 *       target count this queue as base latency, and keep their share.
 *   <li><b>Round.</b> A round ends when the broker has answered all messages that were unconfirmed
 *       at its start. It takes at least 10 ms, or 100 ms if the broker answers fewer than 4
 *       messages. On a new channel, the window doubles in each round until the latency reaches the
 *       target.
 *   <li><b>Distant brokers.</b> If the base latency is above 10 ms, the window of a new channel
 *       grows by a factor of up to 8 in each round, so that the broker is busy after three
 *       round-trip times. When {@code W} messages are sent together, the broker needs about {@code
 *       2 (R - B)} for them, because the first one does not wait, and the last one waits for all
 *       others. So the factor {@code T / (2 (R - B))} keeps the broker busy for the target latency.
 *   <li><b>Probe.</b> The base latency cannot be measured while many messages of this publisher
 *       wait at the broker. So every 700 ms, the window is lowered to a quarter of {@code r B} for
 *       a short time, and the latency is measured again. The broker still has messages to process,
 *       so this hardly reduces the rate. BBR does the same in its PROBE_RTT phase (Cardwell et al.,
 *       2016). All publishers of a process probe at the same time, so that they do not measure each
 *       other's messages. One faster probe lowers the base latency. Only two slower probes in a row
 *       raise it, because a short pause can delay one probe.
 *   <li><b>Other publishers.</b> If another publisher with a large fixed window keeps the broker
 *       busy, its messages increase the measured base latency. So the window of this publisher
 *       grows, and it keeps its share of the broker's capacity.
 *   <li><b>Check.</b> A check begins if the latency was above twice the target for two rounds, or
 *       if the window has shrunk by 30 %. If the network has become slower, the window must grow.
 *       If the broker has become slower, the window must shrink. To distinguish these cases, the
 *       window is halved for one round. If the latency is normal again, there was only a short
 *       pause, and the old window is restored. Otherwise, the latency of a message that does not
 *       wait at the broker is calculated: if the windows {@code W} and {@code qW} had the latencies
 *       {@code R} and {@code R'}, it is {@code (R' - q R) / (1 - q)}. If this result is more than
 *       half of {@code R'}, the network is slower: the result is the new base latency, and the old
 *       window is restored. If not, the broker is slower: the window stays halved, and is halved
 *       again while the latency is above twice the target.
 *   <li><b>Missing answers.</b> A probe or a check ends if the broker does not answer for some
 *       time. Otherwise the lowered window could stay full forever.
 *   <li><b>Few messages.</b> The window does not change if less than half of it was used in a
 *       round, or if the send queue was usually empty when an answer arrived. Then the rate depends
 *       on the application, and not on the window. If less than a quarter was used, messages do not
 *       wait at the broker, so the measured latency is used as the base latency.
 * </ol>
 */
public final class AdaptiveWindow {
  private static final long MILLI = 1_000_000;
  private static final int FIRST_WINDOW = 16;
  // The smallest window. With fewer messages, a single slow answer would stop publishing.
  private static final int MIN = 4;

  private static final double BASE_SHARE = 0.75;
  private static final double MAX_BASE_NANOS = 60 * MILLI;
  private static final double QUEUE_NANOS = 1.5 * MILLI;
  private static final double QUEUE_MESSAGES = 65;
  private static final double MAX_QUEUE_NANOS = 12 * MILLI;
  private static final double BURST_SHARE = 4;

  private static final double ALONE_NANOS = 25 * MILLI;
  private static final double ALONE_MESSAGES = 2_000;
  private static final double MAX_ALONE_NANOS = 100 * MILLI;
  private static final double GAIN = 0.5;
  // The limits for the change of ln(window) in one round.
  private static final double MAX_DECREASE = -0.35;
  private static final double MAX_INCREASE = 0.7;
  private static final double MAX_DISTANT_INCREASE = Math.log(8);
  private static final double START_ENDS_BELOW = 0.35;

  private static final long MIN_ROUND_NANOS = 10 * MILLI;
  private static final long MIN_PROBE_NANOS = 3 * MILLI;
  private static final long MAX_ROUND_NANOS = 100 * MILLI;
  private static final int MIN_ROUND_MESSAGES = 4;
  private static final long PROBE_EVERY_NANOS = 700 * MILLI;
  private static final long ALONE_PROBE_EVERY_NANOS = 3_100 * MILLI;
  private static final long PROBE_AFTER_CHECK_NANOS = 200 * MILLI;
  private static final double UNUSED_SHARE = 0.01;
  private static final double PROBE_SHARE = 0.25;
  private static final double CHECK_BELOW_SHARE = 0.7;

  private enum Phase {
    /** The window is adapted after each round. */
    STEADY,
    /**
     * The window was lowered to measure the base latency. The measurement has not begun, because
     * earlier messages are still unconfirmed.
     */
    PROBE_DRAIN,
    /** This round measures the base latency. */
    PROBE,
    /**
     * The window was halved to find out why the latency has risen. The measurement has not begun,
     * because earlier messages are still unconfirmed.
     */
    CHECK_DRAIN,
    /** This round finds out whether the network or the broker has become slower. */
    CHECK,
    /**
     * The old window was restored. The latencies of messages sent during the measurement are
     * ignored.
     */
    REFILL
  }

  private final int max;
  private final int min;
  private Phase phase = Phase.STEADY;
  private int limit;
  private double window;
  private double largestWindow; // since the last check
  private double baseNanos = -1; // negative until the first answer
  private double lastProbeNanos;
  private double messagesPerNano; // in the last round in which the window limited the rate
  private double burst; // the share of the window that one answer confirmed in the last round
  private boolean starting = true;
  private boolean alone;
  private boolean windowLimitedRate; // in the last round
  private int slowRounds;
  private double nanosBeforeCheck; // the latency that caused the check
  private long probeAt;
  private long answeredNanos;

  // The following fields describe the current round.
  private long startNanos;
  private long roundEndsAt; // the round ends when this many messages have an answer
  private int answers;
  private int answersWhileWaiting;
  private long settledInRound;
  // The sum of n * n, where n is the number of messages that one answer confirmed. It is high if
  // the broker confirms many messages at once.
  private double settledSquares;
  private double latencySumNanos;

  /** Creates the algorithm for a new channel. {@code max} is the highest limit, at least 1. */
  public AdaptiveWindow(int max) {
    this.max = max;
    this.min = Math.min(MIN, max);
    this.window = Math.min(FIRST_WINDOW, max);
    this.largestWindow = window;
    this.limit = (int) window;
  }

  /** Returns how many messages may be unconfirmed now; at least 1. */
  public int limit() {
    return limit;
  }

  /** Returns the window. Unlike {@link #limit}, it is not lowered during measurements. */
  public int size() {
    return (int) Math.round(window);
  }

  /** Sets whether no other publisher of the connection is sending. */
  public void setAlone(boolean isAlone) {
    alone = isAlone;
  }

  /** Returns the base latency; negative if unknown. */
  double baseNanos() {
    return baseNanos;
  }

  /**
   * Must be called for each answer of the broker. An answer may confirm or reject several messages.
   *
   * @param now the nanoseconds of a monotonic clock that all publishers share
   * @param settledNow how many messages this answer confirms or rejects, at least 1
   * @param latencyNanos the sum of the latencies of these messages
   * @param sent how many messages have been sent on the channel
   * @param settled how many messages have an answer, including {@code settledNow}
   * @param waiting whether messages are waiting to be sent
   * @return {@link #limit()}
   */
  public int answered(
      long now, int settledNow, double latencyNanos, long sent, long settled, boolean waiting) {
    answeredNanos = now;
    if (baseNanos < 0) {
      baseNanos = latencyNanos / settledNow;
      lastProbeNanos = baseNanos;
      probeAt = nextProbe(now);
      if (!isDistant()) {
        startRound(Phase.STEADY, now, sent);
        return limit;
      }
      // The first round began when the first message was sent.
      startRound(Phase.STEADY, now - (long) baseNanos, sent);
    }
    answers++;
    answersWhileWaiting += waiting ? 1 : 0;
    settledInRound += settledNow;
    settledSquares += (double) settledNow * settledNow;
    latencySumNanos += latencyNanos;
    if (phase == Phase.STEADY && windowLimitedRate && slowRounds == 0 && now - probeAt >= 0) {
      lowerLimit(
          Phase.PROBE_DRAIN, Math.min(window / 2, PROBE_SHARE * messagesPerNano * baseNanos), sent);
    }
    if (settled >= roundEndsAt) {
      switch (phase) {
        case PROBE_DRAIN -> startRound(Phase.PROBE, now, sent);
        case CHECK_DRAIN -> startRound(Phase.CHECK, now, sent);
        case REFILL -> startRound(Phase.STEADY, now, sent);
        case PROBE -> {
          if (isRoundOver(now, MIN_PROBE_NANOS)) {
            finishProbe(now, sent);
          }
        }
        case CHECK -> {
          if (isRoundOver(now, MIN_PROBE_NANOS)) {
            finishLatencyCheck(now, sent);
          }
        }
        case STEADY -> {
          if (isRoundOver(now, MIN_ROUND_NANOS)) {
            adaptWindow(now, sent);
          }
        }
      }
    }
    return limit;
  }

  /**
   * Restores the window if it was lowered for a measurement and the broker does not answer. Must be
   * called several times a second.
   *
   * @param now as in {@link #answered}
   * @param sent how many messages have been sent on the channel
   * @return {@link #limit()}
   */
  public int restoreIfUnanswered(long now, long sent) {
    if (phase != Phase.STEADY
        && phase != Phase.REFILL
        && now - answeredNanos > Math.max(MAX_ROUND_NANOS, 2 * targetNanos())) {
      probeAt = nextProbe(now);
      restoreLimit(now, sent);
    }
    return limit;
  }

  private boolean isRoundOver(long now, long minNanos) {
    long nanos = now - startNanos;
    return nanos >= minNanos && (settledInRound >= MIN_ROUND_MESSAGES || nanos >= MAX_ROUND_NANOS);
  }

  private void adaptWindow(long now, long sent) {
    double meanNanos = latencySumNanos / settledInRound;
    double nanos = now - startNanos;
    double use = latencySumNanos / (nanos * limit);
    windowLimitedRate = use >= 0.5 && answersWhileWaiting * 2 >= answers;
    if (meanNanos < baseNanos) {
      baseNanos = meanNanos;
    } else if (use < 0.25) {
      baseNanos += (meanNanos - baseNanos) / 4;
      lastProbeNanos = baseNanos;
    }
    if (!windowLimitedRate) {
      if (alone && use < UNUSED_SHARE && answersWhileWaiting == 0 && window > 2 * FIRST_WINDOW) {
        window /= 2;
        largestWindow = window;
        limit = size();
        starting = true;
      }
      slowRounds = 0;
      startRound(Phase.STEADY, now, sent);
      return;
    }
    messagesPerNano = settledInRound / nanos;
    burst = Math.min(1, settledSquares / settledInRound / limit);
    double target = targetNanos();
    if (meanNanos > 2 * target && limit > min) {
      starting = false;
      if (++slowRounds == 2) {
        startLatencyCheck(meanNanos, sent);
      } else {
        startRound(Phase.STEADY, now, sent);
      }
      return;
    }
    slowRounds = 0;
    double error = Math.log(target / meanNanos);
    if (starting && isDistant()) {
      error = Math.max(error, Math.log(target / (2 * (meanNanos - baseNanos))));
    }
    starting &= error > START_ENDS_BELOW;
    double step =
        starting
            ? Math.min(isDistant() || alone ? MAX_DISTANT_INCREASE : MAX_INCREASE, error)
            : GAIN * Math.max(MAX_DECREASE, Math.min(MAX_INCREASE, error));
    window = withinBounds(window * Math.exp(step));
    largestWindow = Math.max(largestWindow, window);
    if (window < CHECK_BELOW_SHARE * largestWindow) {
      startLatencyCheck(meanNanos, sent);
    } else {
      int before = limit;
      limit = (int) Math.round(window);
      // The next round includes the messages that the larger limit allows.
      startRound(Phase.STEADY, now, starting && isDistant() ? sent + limit - before : sent);
    }
  }

  private boolean isDistant() {
    return baseNanos > MIN_ROUND_NANOS;
  }

  /** Halves the window for one round, to find out why the latency has risen. */
  private void startLatencyCheck(double meanNanos, long sent) {
    nanosBeforeCheck = meanNanos;
    lowerLimit(Phase.CHECK_DRAIN, window / 2, sent);
  }

  private void finishLatencyCheck(long now, long sent) {
    double meanNanos = latencySumNanos / settledInRound;
    double share = limit / window;
    double networkNanos = share < 1 ? (meanNanos - share * nanosBeforeCheck) / (1 - share) : 0;
    if (meanNanos > targetNanos()) {
      if (networkNanos > Math.max(baseNanos, meanNanos / 2)) {
        baseNanos = networkNanos;
        lastProbeNanos = networkNanos;
        probeAt = Math.min(probeAt, now + PROBE_AFTER_CHECK_NANOS);
      } else {
        window = limit;
        if (meanNanos > 2 * targetNanos() && limit > min) {
          startLatencyCheck(meanNanos, sent);
          return;
        }
      }
    }
    restoreLimit(now, sent);
  }

  private void finishProbe(long now, long sent) {
    double meanNanos = latencySumNanos / settledInRound;
    double base = Math.min(meanNanos, Math.max(baseNanos, lastProbeNanos));
    probeAt = base < 0.75 * baseNanos ? now : nextProbe(now);
    baseNanos = base;
    lastProbeNanos = meanNanos;
    restoreLimit(now, sent);
  }

  private void restoreLimit(long now, long sent) {
    slowRounds = 0;
    largestWindow = window;
    limit = (int) Math.round(window);
    startRound(Phase.REFILL, now, sent);
  }

  /**
   * Returns the target latency. If confirms take longer, the window shrinks, otherwise it grows.
   */
  double targetNanos() {
    double queue =
        messagesPerNano > 0 ? QUEUE_NANOS + QUEUE_MESSAGES / messagesPerNano : MAX_QUEUE_NANOS;
    double base = Math.min(MAX_BASE_NANOS, baseNanos);
    double wait =
        Math.max(
            BASE_SHARE * base + Math.min(MAX_QUEUE_NANOS, queue),
            BURST_SHARE * burst * burst * base);
    if (alone) {
      wait =
          Math.max(wait, Math.min(MAX_ALONE_NANOS, ALONE_NANOS + ALONE_MESSAGES / messagesPerNano));
    }
    return baseNanos + wait;
  }

  private double withinBounds(double wanted) {
    return Math.max(min, Math.min(max, wanted));
  }

  /**
   * Lowers the limit for a measurement. The measurement begins when the broker has answered all
   * earlier messages.
   */
  private void lowerLimit(Phase next, double lowered, long sent) {
    phase = next;
    limit = (int) withinBounds(lowered);
    roundEndsAt = sent;
  }

  private void startRound(Phase next, long now, long sent) {
    phase = next;
    startNanos = now;
    roundEndsAt = sent;
    answers = 0;
    answersWhileWaiting = 0;
    settledInRound = 0;
    settledSquares = 0;
    latencySumNanos = 0;
  }

  private long nextProbe(long now) {
    long period = alone ? ALONE_PROBE_EVERY_NANOS : PROBE_EVERY_NANOS;
    return (Math.floorDiv(now, period) + 1) * period;
  }
}
