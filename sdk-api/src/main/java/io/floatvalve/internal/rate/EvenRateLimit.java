package io.floatvalve.internal.rate;

import static io.floatvalve.internal.util.Bounds.within;

import io.github.resilience4j.ratelimiter.RateLimiter;
import io.github.resilience4j.ratelimiter.RateLimiterConfig;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Enforces one rate limit that the application has set, in messages or bytes per second, for the
 * whole topic or for each partition.
 *
 * <p>A limiter that released all permits at the start of each second would cause bursts. So this
 * one divides the second into up to 50 periods, each with its share. For example, 1,000 messages
 * per second are 20 messages every 20 ms. It never blocks: {@link #reserve} returns how long the
 * caller must wait. Thread-safe.
 *
 * <p>Short periods also keep the limit accurate: with periods of a second, Resilience4j would allow
 * twice the limit in a second that spans two of them. A message that needs more permits than one
 * period has reserves the following periods too.
 */
public final class EvenRateLimit {
  private static final long SECOND = 1_000_000_000;
  private static final long PERIODS_PER_SECOND = 50;

  /** Resilience4j counts reserved messages or bytes in an int, which must not overflow. */
  private static final int MAX_RESERVED = 1 << 30;

  /** Implemented by the objects that the static methods of the public {@code RateLimit} return. */
  public interface Source {
    EvenRateLimit limiter();
  }

  private final long perSecond;
  private final boolean countsBytes;
  private final boolean byPartition;
  private final RateLimiterConfig config;
  private final RateLimiter shared;
  private final Map<String, RateLimiter> partitions = new ConcurrentHashMap<>();

  private EvenRateLimit(long perSecond, boolean countsBytes, boolean byPartition) {
    this.perSecond = perSecond;
    this.countsBytes = countsBytes;
    this.byPartition = byPartition;
    long perPeriod = (perSecond + PERIODS_PER_SECOND - 1) / PERIODS_PER_SECOND;
    this.config =
        RateLimiterConfig.custom()
            .limitForPeriod((int) perPeriod)
            .limitRefreshPeriod(Duration.ofNanos(perPeriod * SECOND / perSecond))
            .timeoutDuration(Duration.ofSeconds(Math.max(1, MAX_RESERVED / perSecond)))
            .build();
    this.shared = RateLimiter.of("all", config);
  }

  public static EvenRateLimit ofMessages(long perSecond) {
    return new EvenRateLimit(within("messagesPerSecond", perSecond, 1, SECOND), false, false);
  }

  public static EvenRateLimit ofBytes(long perSecond) {
    return new EvenRateLimit(within("bytesPerSecond", perSecond, 1, SECOND), true, false);
  }

  public EvenRateLimit perPartition() {
    return new EvenRateLimit(perSecond, countsBytes, true);
  }

  public boolean isByPartition() {
    return byPartition;
  }

  /**
   * Returns the limit in messages or bytes per second. If each partition has its own limit, it is
   * the limit of one partition.
   */
  public long perSecond() {
    return perSecond;
  }

  /** Returns whether the limit applies to payload bytes, and not to messages. */
  public boolean countsBytes() {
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
    RateLimiter limiter =
        byPartition
            ? partitions.computeIfAbsent(partition, name -> RateLimiter.of(name, config))
            : shared;
    return limiter.reservePermission(permits(bytes));
  }

  /** Returns the nanoseconds that a message must wait even if no other message uses the limit. */
  long shortestWait(int bytes) {
    // The current period may be unused, and the next one may begin at once.
    return Math.max(0, permits(bytes) - 2L * config.getLimitForPeriod()) * SECOND / perSecond;
  }

  private int permits(int bytes) {
    return countsBytes ? Math.min(bytes, MAX_RESERVED / 2) : 1;
  }

  @Override
  public String toString() {
    return perSecond + (countsBytes ? " bytes/s" : " messages/s") + (byPartition ? " each" : "");
  }
}
