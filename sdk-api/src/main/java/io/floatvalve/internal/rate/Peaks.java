package io.floatvalve.internal.rate;

import java.time.Duration;

/**
 * How much a publisher or consumer has used of a rate limit that the application has set.
 *
 * @param unit what the limit counts: {@code messages} or {@code bytes}
 * @param used the amount in the busiest second of the last minute, or in the last period if that is
 *     longer than a second
 * @param limit the amount that is allowed in the period
 */
public record Peaks(String unit, long used, double averagePerSecond, long limit, Duration period) {
  public double share() {
    return (double) used / limit;
  }

  public boolean isPerSecond() {
    return period.equals(Duration.ofSeconds(1));
  }
}
