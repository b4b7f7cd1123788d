package io.floatvalve.cli.internal.report;

import io.floatvalve.cli.internal.series.LoggedFinding;
import io.floatvalve.cli.internal.series.SeriesName;
import io.floatvalve.cli.internal.series.Span;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A comment such as {@code #[Finding: handlers-busy consumer=billing began=1772359500.000
 * ended=1772359560.000]}. Later versions may add fields at its end.
 */
record FindingLine(LoggedFinding finding, Span span) {
  static final String START = "#[Finding";

  private static final String TIME = "(\\d{10}(?:[.,]\\d{1,9})?)";
  private static final Pattern LINE =
      Pattern.compile(
          "#\\[Finding:\\h+(\\H{1,200})\\h+(?:messaging|(consumer|publisher)=(\\H*))\\h+began="
              + TIME
              + "\\h+(?:ended|lasts)="
              + TIME
              + "(?:\\h[^]]*)?]");

  /** Returns empty if the line is damaged. */
  static Optional<FindingLine> parse(String line) {
    Matcher fields = LINE.matcher(line);
    if (!fields.matches()) {
      return Optional.empty();
    }
    SeriesName owner =
        fields.group(2) == null
            ? LoggedFinding.MESSAGING
            : new SeriesName(
                fields.group(3), fields.group(2).equals("consumer") ? "handler" : "confirm");
    Span span = new Span(seconds(fields.group(4)), seconds(fields.group(5)));
    return span.seconds() < 0
        ? Optional.empty()
        : Optional.of(new FindingLine(new LoggedFinding(fields.group(1), owner), span));
  }

  private static double seconds(String text) {
    return Double.parseDouble(text.replace(',', '.'));
  }
}
