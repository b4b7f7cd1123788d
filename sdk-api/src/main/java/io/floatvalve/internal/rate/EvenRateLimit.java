package io.floatvalve.internal.rate;

import static io.floatvalve.internal.base.Bounds.within;

import io.floatvalve.internal.base.TimeText;
import io.github.resilience4j.ratelimiter.RateLimiter;
import io.github.resilience4j.ratelimiter.RateLimiterConfig;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Enforces one rate limit that the application has set, in messages or bytes, for the whole topic
 * or for each partition. It never blocks: {@link #reserve} returns how long the caller must wait.
 * Thread-safe.
 *
 * <p>Resilience4j releases its permits at the start of each cycle. With long cycles, that would
 * cause bursts, and allow twice the limit around the end of a cycle. So a cycle takes at most 20
 * ms. For example, 1,000 messages per second are 20 messages in each cycle. A payload that needs
 * more permits than one cycle has waits for the following cycles too.
 *
 * <p>Below 50 messages per second, a message takes the permits of several cycles. It starts with
 * the first, and the others keep the next message at a distance. For example, with 40 messages a
 * minute, each takes 75 cycles.
 */
public final class EvenRateLimit {
  private static final Duration SECOND = Duration.ofSeconds(1);
  private static final double MAX_CYCLE_NANOS = 20_000_000;
  private static final long MAX_COUNT = 1_000_000_000;

  /** Resilience4j counts reserved permits in an int, which must not overflow. */
  private static final int MAX_RESERVED = 1 << 30;

  /** Implemented by the objects that the static methods of the public {@code RateLimit} return. */
  public interface Source {
    EvenRateLimit limiter();
  }

  /** The whole topic, or one partition. */
  private record Lane(RateLimiter turns, UnusedTurns unused) {}

  private final long count;
  private final Duration per;
  private final boolean countsBytes;
  private final boolean byPartition;
  private final int permitsPerMessage;
  private final long cycleNanos;
  private final RateLimiterConfig config;
  private final Lane shared;
  private final Map<String, Lane> partitions = new ConcurrentHashMap<>();

  private EvenRateLimit(long count, Duration per, boolean countsBytes, boolean byPartition) {
    this.count = count;
    this.per = per;
    this.countsBytes = countsBytes;
    this.byPartition = byPartition;
    double nanosEach = (double) per.toNanos() / count;
    this.permitsPerMessage = countsBytes ? 1 : (int) Math.ceil(nanosEach / MAX_CYCLE_NANOS);
    double nanosPerPermit = nanosEach / permitsPerMessage;
    int perCycle = permitsPerMessage > 1 ? 1 : (int) Math.max(1, MAX_CYCLE_NANOS / nanosPerPermit);
    this.cycleNanos = (long) Math.ceil(perCycle * nanosPerPermit);
    this.config =
        RateLimiterConfig.custom()
            .limitForPeriod(perCycle)
            .limitRefreshPeriod(Duration.ofNanos(cycleNanos))
            .timeoutDuration(Duration.ofNanos((long) (MAX_RESERVED * nanosPerPermit)))
            .build();
    this.shared = newLane("all");
  }

  private Lane newLane(String name) {
    return new Lane(RateLimiter.of(name, config), new UnusedTurns(count, per, System.nanoTime()));
  }

  public static EvenRateLimit ofMessages(long perSecond) {
    return new EvenRateLimit(
        within("messagesPerSecond", perSecond, 1, MAX_COUNT), SECOND, false, false);
  }

  public static EvenRateLimit ofMessages(long count, Duration per) {
    return new EvenRateLimit(
        within("the messages of a rate limit", count, 1, MAX_COUNT),
        within("the period of a rate limit", per, SECOND, Duration.ofDays(1)),
        false,
        false);
  }

  public static EvenRateLimit ofBytes(long perSecond) {
    return new EvenRateLimit(
        within("bytesPerSecond", perSecond, 1, MAX_COUNT), SECOND, true, false);
  }

  public EvenRateLimit perPartition() {
    return new EvenRateLimit(count, per, countsBytes, true);
  }

  public boolean isByPartition() {
    return byPartition;
  }

  /** Returns how many messages or bytes are allowed in the time {@link #per}. */
  long count() {
    return count;
  }

  Duration per() {
    return per;
  }

  /**
   * Returns the limit in messages or bytes per second. If each partition has its own limit, it is
   * the limit of one partition.
   */
  double perSecond() {
    return count / (per.toNanos() / 1e9);
  }

  /** Returns whether the limit applies to payload bytes, and not to messages. */
  boolean countsBytes() {
    return countsBytes;
  }

  /**
   * Reserves a part of the rate limit for one message.
   *
   * @param bytes the size of the payload; used only by a limit on bytes
   * @param partition the partition of the topic; used only if each partition has its own limit
   * @return the nanoseconds until the message may be sent; 0 if it may be sent now; -1 if the
   *     caller must try again later
   */
  public long reserve(int bytes, String partition) {
    long untilLastPermit = laneOf(partition).turns.reservePermission(permits(bytes));
    return untilLastPermit < 0
        ? untilLastPermit
        : Math.max(0, untilLastPermit - (permitsPerMessage - 1) * cycleNanos);
  }

  /** Returns whether a turn that was due this long ago may have gone to another message since. */
  boolean hasExpired(long lateNanos) {
    return !countsBytes && lateNanos > Math.max(SECOND.toNanos(), permitsPerMessage * cycleNanos);
  }

  /** Keeps the next message at its distance from one that starts later than it was allowed to. */
  void startsLate(long nanos, String partition) {
    if (!countsBytes && nanos >= cycleNanos) {
      int missed = (int) Math.min(permitsPerMessage, nanos / cycleNanos);
      long unused = laneOf(partition).turns.reservePermission(missed);
    }
  }

  UnusedTurns unusedTurns(String partition) {
    return laneOf(partition).unused;
  }

  /** Returns the seconds from the turn of such a message to that of the next. */
  double secondsFor(int bytes) {
    return amountOf(bytes) / perSecond();
  }

  int amountOf(int bytes) {
    return countsBytes ? bytes : 1;
  }

  private Lane laneOf(String partition) {
    return byPartition ? partitions.computeIfAbsent(partition, this::newLane) : shared;
  }

  /** Returns the nanoseconds that a message must wait even if no other message uses the limit. */
  long shortestWait(int bytes) {
    // The current cycle may be unused, and the next one may begin at once.
    return countsBytes
        ? Math.max(0, permits(bytes) - 2L * config.getLimitForPeriod()) * per.toNanos() / count
        : 0;
  }

  private int permits(int bytes) {
    return countsBytes ? Math.min(bytes, MAX_RESERVED / 2) : permitsPerMessage;
  }

  @Override
  public String toString() {
    return count
        + (countsBytes ? " bytes" : " messages")
        + (per.equals(SECOND) ? "/s" : " in " + TimeText.of(per))
        + (byPartition ? " each" : "");
  }
}
