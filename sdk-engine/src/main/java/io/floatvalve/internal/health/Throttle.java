package io.floatvalve.internal.health;

import io.floatvalve.internal.rate.BrokerLimitDetector;
import org.jspecify.annotations.Nullable;

/**
 * Tells the health rules how certain it is that the broker limits the rate of a publisher or
 * consumer. With it, they can report throttling, and do not mistake its pauses for a broker that
 * has stopped responding.
 *
 * @param evidence the measurements that show it; empty if there are none
 * @param rate the rate that the broker allows; null if that is not measured yet
 */
public record Throttle(Level level, String evidence, BrokerLimitDetector.@Nullable Rate rate) {
  public static final Throttle NONE = new Throttle(Level.NONE, "");
  public static final Throttle PAUSE = new Throttle(Level.SUSPECTED, "");

  public Throttle(Level level, String evidence) {
    this(level, evidence, null);
  }

  /** How certain it is that the broker limits the rate. */
  public enum Level {
    NONE,
    /** The broker pauses as it would under a quota, but it is too early to be sure. */
    SUSPECTED,
    /** The measurements fit no other known cause. */
    LIKELY,
    /** The broker reports a rate limit. */
    CONFIRMED
  }

  public boolean isLikely() {
    return level == Level.LIKELY || level == Level.CONFIRMED;
  }

  public boolean explainsPauses() {
    return level == Level.SUSPECTED || level == Level.LIKELY;
  }
}
