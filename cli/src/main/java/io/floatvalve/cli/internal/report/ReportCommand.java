package io.floatvalve.cli.internal.report;

import io.floatvalve.cli.internal.common.Durations;
import io.floatvalve.cli.internal.common.Html;
import io.floatvalve.cli.internal.common.Progress;
import io.floatvalve.cli.internal.common.Terminal;
import io.floatvalve.cli.internal.incidents.Summary;
import io.floatvalve.cli.internal.page.CsvTable;
import io.floatvalve.cli.internal.page.OutputFile;
import io.floatvalve.cli.internal.page.Page;
import io.floatvalve.cli.internal.series.Recording;
import io.floatvalve.cli.internal.series.Series;
import io.floatvalve.cli.internal.series.SeriesName;
import io.floatvalve.cli.internal.series.Span;
import io.floatvalve.cli.internal.series.Unit;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Turns latency logs into a page. */
@Command(
    name = "report",
    description = "Writes one HTML page with charts of HdrHistogram interval logs.")
public final class ReportCommand implements Callable<Integer> {
  private static final int SHORT_TABLE = 10;

  @Spec private CommandSpec command = CommandSpec.create();

  @Parameters(
      arity = "1..*",
      paramLabel = "FILE",
      description = "The logs of one run, or their folder. Histograms with the same tag are added.")
  private List<Path> files = new ArrayList<>();

  @Option(
      names = "--compare",
      arity = "1..*",
      paramLabel = "FILE",
      description = "The logs of another run, which is shown as the baseline.")
  private List<Path> baselineFiles = new ArrayList<>();

  @Option(
      names = "--out",
      paramLabel = "FILE",
      description = "The page. Default: ${DEFAULT-VALUE}.")
  private Path out = Path.of("report.html");

  @Option(names = "--csv", paramLabel = "FILE", description = "Also writes the numbers as CSV.")
  private @Nullable Path csv;

  @Option(
      names = "--from",
      paramLabel = "TIME",
      converter = LogTime.class,
      description =
          "Leaves out earlier intervals, but not of the baseline. Examples: 2026-03-01T10:05,"
              + " 10:05 (today), 30m (ago). A time without a zone is UTC.")
  private double from = Double.NEGATIVE_INFINITY;

  @Option(
      names = "--to",
      paramLabel = "TIME",
      converter = LogTime.class,
      description = "Leaves out later intervals, but not of the baseline.")
  private double to = Double.POSITIVE_INFINITY;

  @Option(names = "--title", paramLabel = "TEXT", description = "The heading of the page.")
  private String title = "Latency report";

  @Option(
      names = "--tag",
      paramLabel = "REGEX",
      description = "Uses only the tags that contain a match.")
  private Pattern tags = Pattern.compile("");

  @Option(
      names = "--unit",
      paramLabel = "UNIT",
      description = "The unit of the values in the logs: ns (default), us, ms or s.")
  private Unit unit = Unit.NS;

  private final List<String> warnings = new ArrayList<>();

  @Override
  public Integer call() throws IOException {
    if (from >= to) {
      throw new ParameterException(command.commandLine(), "--from must be before --to");
    }
    OutputFile.PAGE.prepare(out);
    LogFiles logs = LogFiles.of(files);
    LogFiles baselineLogs = LogFiles.of(baselineFiles);
    if (csv != null) {
      OutputFile.CSV.prepare(csv);
      if (logs.contains(csv) || baselineLogs.contains(csv)) {
        throw new IOException("--csv would replace the log " + csv + ". Choose another name");
      }
    }
    try {
      report(logs, baselineLogs);
    } catch (OutOfMemoryError e) { // What filled the heap is no longer reachable here.
      throw new IOException(
          "The logs need more memory than Java's heap has. Select some publishers and consumers with --tag, or raise the heap, for example with JDK_JAVA_OPTIONS=-Xmx2g",
          e);
    }
    return 0;
  }

  private void report(LogFiles logs, LogFiles baselineLogs) throws IOException {
    Recording run = read(logs, new Span(from, to));
    Recording baseline = read(baselineLogs, Span.ALWAYS);
    checkUnit(run, baseline);
    warnings.forEach(warning -> command.commandLine().getErr().println(Terminal.safe(warning)));
    Summary summary = Summary.of(run);

    Page page = new Page(title);
    page.paragraph("soft", describe(run));
    if (!baselineFiles.isEmpty()) {
      page.paragraph("soft", "Baseline: " + baselineLogs.names() + " · " + describe(baseline));
    }
    warnings.forEach(warning -> page.paragraph("bad", warning));
    new ReportPage(run, baseline, summary).addTo(page);
    page.write(
        out,
        logs.names()
            + " · values read as "
            + unit.word()
            + ". Each percentile comes from a sum of histograms. No percentiles were averaged.");
    writeCsv(run, baseline);
    printSummary(run, summary, command.commandLine().getOut());
  }

  private Recording read(LogFiles logs, Span window) throws IOException {
    Progress progress = new Progress(command.commandLine().getErr());
    return new RunReader(logs, tags, window, progress, warnings::add).read(unit);
  }

  /** A log does not state its unit. Only the tags of Floatvalve's own logs imply one. */
  private void checkUnit(Recording run, Recording baseline) {
    boolean isChosen = command.commandLine().getParseResult().hasMatchedOption("--unit");
    for (Recording recording : List.of(run, baseline)) {
      for (SeriesName name : recording.names()) {
        if (name.stage().isEmpty() && !isChosen) {
          double p99 = recording.get(name).millisAt(99);
          warnings.add(
              String.format(
                  "The log of '%s' does not state its unit. Read as nanoseconds, its p99 is %s ms;"
                      + " as microseconds, it would be %s ms. Pass --unit ns, us, ms or s.",
                  name.tag(), Html.millis(p99), Html.millis(1e3 * p99)));
          return;
        }
        if (!name.stage().isEmpty() && unit != Unit.NS) {
          warnings.add(
              String.format(
                  "'%s' was read as %s, but Floatvalve writes such tags in nanoseconds.",
                  name.tag(), unit.word()));
          return;
        }
      }
    }
  }

  private static String describe(Recording recording) {
    Span span = recording.span();
    return Durations.ofSeconds(span.seconds())
        + (span.hasDates() ? " from " + Html.date(span.start()) : "");
  }

  private void writeCsv(Recording run, Recording baseline) throws IOException {
    if (csv != null) {
      CsvTable table = new CsvTable();
      table.add("run", run);
      table.add("baseline", baseline);
      table.write(csv);
    }
  }

  private void printSummary(Recording run, Summary summary, PrintWriter terminal) {
    summary.lines().forEach(sentence -> terminal.println(Terminal.safe(sentence)));
    terminal.println();
    printStages(run, terminal);
    terminal.println();
    if (run.names().size() > SHORT_TABLE) {
      terminal.println(Terminal.safe(summary.verdict())); // the first line has left the screen
    }
    terminal.println("The results are in " + Terminal.safe(out.toString()));
  }

  /** Scripts read these rows, so their columns and units stay the same. */
  private static void printStages(Recording run, PrintWriter terminal) {
    terminal.printf(
        "%14s %10s %10s %10s %10s  %s%n",
        "messages", "p50 ms", "p99 ms", "p99.9 ms", "max ms", "stage");
    for (SeriesName name : run.names()) {
      Series series = run.get(name);
      terminal.printf(
          Locale.ROOT,
          "%,14d %s %s %s %s  %s%n",
          series.count(),
          cell(series.millisAt(50)),
          cell(series.millisAt(99)),
          cell(series.millisAt(99.9)),
          cell(series.millisAt(100)),
          Terminal.safe(name.label()));
    }
  }

  /** Without decimals, even 30 days fit into the column. */
  private static String cell(double millis) {
    return String.format(Locale.ROOT, millis < 1e6 ? "%10.3f" : "%10.0f", millis);
  }
}
