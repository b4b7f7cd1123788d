package io.floatvalve.cli.internal.page;

import io.floatvalve.cli.internal.common.Terminal;
import io.floatvalve.cli.internal.series.Recording;
import io.floatvalve.cli.internal.series.Series;
import io.floatvalve.cli.internal.series.SeriesName;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Locale;
import java.util.regex.Pattern;

/**
 * The numbers of a page as CSV: for each series, a row with its total and one for each period.
 *
 * <p>In the file of {@code floatvalve latency}, the column {@code run} has the rate.
 */
public final class CsvTable {
  /** A spreadsheet that separates by semicolons also begins a cell within a quoted name. */
  private static final Pattern FORMULA = Pattern.compile("(^|[;,])(?=[\\h\"]*[=+\\-@])");

  private final StringBuilder totals =
      new StringBuilder(
          "run,name,stage,row,from,to,messages,p50_ms,p90_ms,p99_ms,p99.9_ms,max_ms\r\n");
  private final StringBuilder periods = new StringBuilder();

  public void add(String run, Recording recording) {
    for (SeriesName name : recording.names()) {
      String names = String.join(",", text(run), text(name.source()), text(name.stage()));
      Series series = recording.get(name);
      totals.append(row(names, "total", series.total()));
      series.samples().forEach(sample -> periods.append(row(names, "period", sample)));
    }
  }

  public void write(Path file) throws IOException {
    Files.writeString(file, totals.toString() + periods);
  }

  private static String row(String names, String kind, Series.Sample sample) {
    boolean hasDates = sample.span().hasDates();
    return String.format(
        Locale.ROOT,
        "%s,%s,%s,%s,%d,%.3f,%.3f,%.3f,%.3f,%.3f\r\n",
        names,
        kind,
        time(sample.span().start(), hasDates),
        time(sample.span().end(), hasDates),
        sample.count(),
        sample.p50(),
        sample.p90(),
        sample.p99(),
        sample.p999(),
        sample.max());
  }

  private static String time(double seconds, boolean isDate) {
    return isDate
        ? Instant.ofEpochMilli(Math.round(seconds * 1e3)).toString()
        : String.format(Locale.ROOT, "%.3f", seconds);
  }

  /** An apostrophe keeps a spreadsheet from reading the text as a formula. */
  private static String text(String text) {
    String cell = FORMULA.matcher(Terminal.safe(text)).replaceAll("$1'");
    return cell.matches("[\\w.-]*") ? cell : '"' + cell.replace("\"", "\"\"") + '"';
  }
}
