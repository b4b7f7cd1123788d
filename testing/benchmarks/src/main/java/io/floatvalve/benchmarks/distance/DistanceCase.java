package io.floatvalve.benchmarks.distance;

import java.util.regex.Matcher;
import java.util.regex.Pattern;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** A row of the table. The consumer starts with the first round trip, which may then change. */
record DistanceCase(int firstRoundTripMillis, int roundTripMillis, int handlers, int callMillis) {
  static final String ALL =
      "0/16x20,0/16x300,80/4x50,150/16x300,300/1x50,300/16x50,500/4x50,500/16x20,500/16x300,"
          + "0-300/16x50,300-0/16x50";

  static final class Parser implements ITypeConverter<DistanceCase> {
    private static final Pattern FORM =
        Pattern.compile("(\\d+)(?:-(\\d+))?/([1-9]\\d*)x([1-9]\\d*)");

    @Override
    public DistanceCase convert(String text) {
      Matcher parts = FORM.matcher(text);
      if (!parts.matches()) {
        throw new TypeConversionException("'" + text + "' is not like 300/16x50 or 0-300/16x50");
      }
      return new DistanceCase(
          Integer.parseInt(parts.group(1)),
          Integer.parseInt(parts.group(parts.group(2) == null ? 1 : 2)),
          Integer.parseInt(parts.group(3)),
          Integer.parseInt(parts.group(4)));
    }
  }

  boolean changes() {
    return firstRoundTripMillis != roundTripMillis;
  }

  /** Returns the messages per second of handlers that never wait. */
  double highestRate() {
    return handlers * 1e3 / callMillis;
  }

  /** Returns the first two cells of the row. */
  String cells() {
    return "| %s%d ms | %d | %d ms |"
        .formatted(
            changes() ? firstRoundTripMillis + ", then " : "",
            roundTripMillis,
            handlers,
            callMillis);
  }
}
