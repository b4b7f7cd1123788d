package io.floatvalve.cli;

import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** A unit of latencies on the command line. */
enum Unit {
  NS(1),
  US(1e3),
  MS(1e6),
  S(1e9);

  private final double nanos;

  Unit(double nanos) {
    this.nanos = nanos;
  }

  double nanos() {
    return nanos;
  }

  /** Converts a text such as {@code 1.5s} to milliseconds. */
  static final class ToMillis implements ITypeConverter<Double> {
    @Override
    public Double convert(String text) {
      Matcher time = Pattern.compile("(\\d+(?:\\.\\d+)?) ?([num]?s)").matcher(text);
      if (!time.matches()) {
        throw new TypeConversionException("expected a number with a unit, such as 50ms or 1.5s");
      }
      return Double.parseDouble(time.group(1))
          * valueOf(time.group(2).toUpperCase(Locale.ROOT)).nanos
          / MS.nanos;
    }
  }
}
