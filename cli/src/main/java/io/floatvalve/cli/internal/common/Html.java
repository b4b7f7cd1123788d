package io.floatvalve.cli.internal.common;

import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Arrays;
import java.util.Locale;
import java.util.concurrent.TimeUnit;

/** Formats texts and numbers for an HTML page. */
public final class Html {
  private Html() {}

  /** Like {@link String#format}, but escapes each value that is not a number. */
  public static String format(String template, Object... values) {
    Object[] escaped =
        Arrays.stream(values)
            .map(value -> value instanceof Number ? value : escape(value.toString()))
            .toArray();
    return String.format(Locale.ROOT, template, escaped);
  }

  private static String escape(String text) {
    return Terminal.safe(text)
        .replace("&", "&amp;")
        .replace("<", "&lt;")
        .replace(">", "&gt;")
        .replace("\"", "&quot;")
        .replace("'", "&#39;");
  }

  /** Returns {@code p99.9} for 99.9. */
  public static String percentile(double percentile) {
    return "p" + withoutZeros(String.format(Locale.ROOT, "%.5f", percentile));
  }

  /** Formats milliseconds with about three significant digits. */
  public static String millis(double millis) {
    String form = millis >= 100 ? "%,.0f" : millis >= 10 ? "%.1f" : millis >= 1 ? "%.2f" : "%.3f";
    return String.format(Locale.ROOT, form, millis);
  }

  public static String count(long number) {
    return String.format(Locale.ROOT, "%,d", number);
  }

  /** Returns a short form of a number for the axis of a chart, such as {@code 200k}. */
  public static String axisNumber(double value) {
    double size = Math.abs(value);
    if (size >= 1e6) {
      return axisNumber(value / 1e6) + "M";
    }
    if (size >= 1e5) {
      return axisNumber(value / 1e3) + "k";
    }
    return withoutZeros(
        String.format(Locale.ROOT, size >= 1 || size == 0 ? "%,.2f" : "%.6f", value));
  }

  public static String time(String pattern, double epochSeconds) {
    return DateTimeFormatter.ofPattern(pattern, Locale.ENGLISH)
        .format(Instant.ofEpochSecond((long) epochSeconds).atOffset(ZoneOffset.UTC));
  }

  public static String date(double epochSeconds) {
    return time("yyyy-MM-dd HH:mm:ss 'UTC'", epochSeconds);
  }

  public static TimeUnit unitFor(double seconds) {
    return seconds <= 300
        ? TimeUnit.SECONDS
        : seconds <= 3 * 3600 ? TimeUnit.MINUTES : TimeUnit.HOURS;
  }

  private static String withoutZeros(String number) {
    return number.replaceAll("0+$", "").replaceAll("\\.$", "");
  }
}
