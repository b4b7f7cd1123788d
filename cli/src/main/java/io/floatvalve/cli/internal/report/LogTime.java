package io.floatvalve.cli.internal.report;

import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.OffsetDateTime;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeFormatterBuilder;
import java.time.format.DateTimeParseException;
import java.time.temporal.ChronoField;
import java.util.Locale;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/**
 * Converts a time on the command line to seconds, as in a log. A time without a zone is UTC.
 *
 * <p>A time is {@code 2026-03-01T10:05}, {@code 2026-03-01T11:05+01:00}, {@code 10:05:30} (today),
 * {@code 30m} (ago; also s, h and d), or a number of seconds as in the log.
 */
final class LogTime implements ITypeConverter<Double> {
  private static final DateTimeFormatter FORMAT =
      new DateTimeFormatterBuilder()
          .append(DateTimeFormatter.ISO_LOCAL_DATE_TIME)
          .appendPattern("[XXX][X]")
          .parseDefaulting(ChronoField.OFFSET_SECONDS, 0)
          .toFormatter(Locale.ROOT);

  @Override
  public Double convert(String argument) {
    String text = argument.strip().toUpperCase(Locale.ROOT);
    try {
      if (text.matches("\\d{1,11}(\\.\\d+)?")) {
        return Double.parseDouble(text);
      }
      if (text.matches("\\d{1,6}[SMHD]")) {
        Duration ago = Duration.parse((text.endsWith("D") ? "P" : "PT") + text);
        return seconds(Instant.now().minus(ago));
      }
      return seconds(OffsetDateTime.parse(complete(text), FORMAT).toInstant());
    } catch (DateTimeParseException e) {
      throw new TypeConversionException(
          "expected a time such as 2026-03-01T10:05, 2026-03-01T11:05+01:00, 10:05 (today) or 30m"
              + " (ago), was '"
              + argument
              + "'");
    }
  }

  private static String complete(String text) {
    String time = text.replaceFirst(" ?UTC$", "Z").replaceFirst(" ", "T");
    if (time.matches("\\d\\d?:.*")) {
      return LocalDate.now(ZoneOffset.UTC) + (time.charAt(1) == ':' ? "T0" : "T") + time;
    }
    return time.contains("T") ? time : time + "T00:00";
  }

  private static double seconds(Instant time) {
    return time.toEpochMilli() / 1e3;
  }
}
