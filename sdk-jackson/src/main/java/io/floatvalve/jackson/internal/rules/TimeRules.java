package io.floatvalve.jackson.internal.rules;

import io.floatvalve.internal.codec.RuleViolation;
import java.time.Duration;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.ZonedDateTime;
import java.time.temporal.Temporal;
import java.util.Set;

/** Prevents the changes that Jackson would silently make to a time. */
public final class TimeRules {
  public static final Set<Class<?>> INSTANTS =
      Set.of(Instant.class, OffsetDateTime.class, ZonedDateTime.class);

  private static final long MAX_SECONDS = Instant.parse("+10000-01-02T00:00:00Z").getEpochSecond();

  /** Applications use about this time for "never", or a later one such as {@link Instant#MAX}. */
  private static final long NEVER_SECONDS = Instant.ofEpochMilli(Long.MAX_VALUE).getEpochSecond();

  private TimeRules() {}

  public static boolean isNumber(String time) {
    return time.indexOf(':') < 0;
  }

  /**
   * Corrects a time that Jackson has read as seconds since 1970, because publishers also use
   * milliseconds. A number counts as milliseconds if, as seconds, it would be after the year 9999.
   * So 1700000000 and 1700000000000 are the same time in November 2023.
   */
  public static Temporal inLikelyUnit(Temporal time) {
    Instant instant = Instant.from(time);
    long seconds = Math.abs(instant.getEpochSecond());
    if (seconds <= MAX_SECONDS || seconds >= NEVER_SECONDS - MAX_SECONDS) {
      return time;
    }
    if (seconds / 1000 > MAX_SECONDS) {
      throw new RuleViolation(
          "the time is too large for seconds or milliseconds. Declare the field as long");
    }
    Duration sinceEpoch = Duration.ofSeconds(instant.getEpochSecond(), instant.getNano());
    return time.minus(sinceEpoch).plus(sinceEpoch.dividedBy(1000));
  }

  /**
   * Throws if the offset does not say all about the time's zone. Jackson can append the region, but
   * most other readers cannot parse that, so the application must choose.
   */
  public static void requireFixedOffset(ZonedDateTime time) {
    if (!time.getZone().getRules().isFixedOffset()) {
      throw new RuleViolation(
          "the time would lose its region. If the offset is enough, add @JsonFormat(shape = STRING)"
              + " or use OffsetDateTime. If all consumers can read a time such as"
              + " 2027-01-05T09:00+01:00[Europe/Paris], add"
              + " @JsonFormat(with = WRITE_DATES_WITH_ZONE_ID)");
    }
  }

  /** Jackson applies no {@code @JsonFormat} to the keys of a map. */
  public static void requireFixedOffsetInKey(ZonedDateTime key) {
    if (!key.getZone().getRules().isFixedOffset()) {
      throw new RuleViolation(
          "the key of the map would lose its region. If the offset is enough, use OffsetDateTime."
              + " Otherwise, use the text of the time as the key");
    }
  }
}
