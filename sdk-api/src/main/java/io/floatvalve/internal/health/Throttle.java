package io.floatvalve.internal.health;

/**
 * Whether the broker seems to limit the rate.
 *
 * @param evidence the measurements that show it; empty if there are none
 */
public record Throttle(Level level, String evidence) {
  public static final Throttle NONE = new Throttle(Level.NONE, "");

  /** How certain it is that the broker limits the rate. */
  public enum Level {
    NONE,
    /** Either the broker limits the rate, or it is overloaded. Used for publishers only. */
    SUSPECTED,
    /** The measurements fit no other known cause. */
    LIKELY,
    /** The broker reports a rate limit. */
    CONFIRMED
  }

  boolean isLikely() {
    return level == Level.LIKELY || level == Level.CONFIRMED;
  }
}
