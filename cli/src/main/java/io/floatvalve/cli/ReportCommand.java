package io.floatvalve.cli;

import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Turns latency logs into a page. */
@Command(
    name = "report",
    description = "Writes one HTML page with charts of HdrHistogram interval logs.")
final class ReportCommand implements Callable<Integer> {
  private static final int NAMED_FILES = 3;

  @Spec private CommandSpec command = CommandSpec.create();

  @Parameters(
      arity = "1..*",
      paramLabel = "FILE",
      description = "The logs of one run. Histograms with the same tag are added.")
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
    Page.prepare(out);
    Recording run = read(files);
    Recording baseline = read(baselineFiles);
    Page page = new Page(title);
    page.paragraph("soft", describe(files, run));
    if (!baselineFiles.isEmpty()) {
      page.paragraph("soft", "Baseline: " + describe(baselineFiles, baseline));
    }
    for (String warning : warnings) {
      page.paragraph("bad", warning);
      command.commandLine().getErr().println(Terminal.safe(warning));
    }
    new ReportPage(run, baseline).addTo(page);
    page.write(
        out, "Each percentile comes from a sum of histograms. No percentiles were averaged.");
    printSummary(run, command.commandLine().getOut());
    return 0;
  }

  private Recording read(List<Path> logs) throws IOException {
    Recording recording = new Recording();
    for (Path log : logs.stream().map(Path::normalize).distinct().toList()) {
      new LogReader(log, unit.nanos(), warnings::add)
          .read(
              interval -> {
                if (tags.matcher(interval.tag()).find()) {
                  recording.add(interval);
                }
              });
    }
    if (!logs.isEmpty() && recording.names().isEmpty()) {
      throw new IOException(
          "There are no latencies in "
              + names(logs)
              + (tags.pattern().isEmpty() ? "" : " that match --tag"));
    }
    return recording;
  }

  private static String describe(List<Path> logs, Recording recording) {
    return names(logs)
        + " · "
        + Html.duration(recording.seconds())
        + (recording.hasDates() ? " from " + Html.date(recording.start()) : "");
  }

  private static String names(List<Path> logs) {
    return logs.stream()
            .limit(NAMED_FILES)
            .map(log -> String.valueOf(log.getFileName()))
            .collect(Collectors.joining(", "))
        + (logs.size() > NAMED_FILES ? " and " + (logs.size() - NAMED_FILES) + " more" : "");
  }

  private void printSummary(Recording run, PrintWriter terminal) {
    terminal.printf(
        "%14s %10s %10s %10s %10s  %s%n",
        "messages", "p50 ms", "p99 ms", "p99.9 ms", "max ms", "stage");
    for (SeriesName name : run.names()) {
      Series series = run.get(name);
      terminal.printf(
          Locale.ROOT,
          "%,14d %10.3f %10.3f %10.3f %10.3f  %s%n",
          series.count(),
          series.millisAt(50),
          series.millisAt(99),
          series.millisAt(99.9),
          series.millisAt(100),
          Terminal.safe(name.label()));
    }
    terminal.println("The results are in " + Terminal.safe(out.toString()));
  }
}
