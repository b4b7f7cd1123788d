package io.floatvalve.cli.internal.latency;

import io.floatvalve.cli.internal.common.Html;
import io.floatvalve.cli.internal.incidents.Summary;
import io.floatvalve.cli.internal.page.Axis.Scale;
import io.floatvalve.cli.internal.page.Chart;
import io.floatvalve.cli.internal.page.Charts;
import io.floatvalve.cli.internal.page.Page;
import io.floatvalve.cli.internal.page.StageTable;
import io.floatvalve.cli.internal.series.Recording;
import io.floatvalve.cli.internal.series.SeriesName;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/** The page of {@code floatvalve latency}. The results are in the order of their rates. */
record RatesPage(List<LatencyResult> results) {
  private static final String PLANNED_RATE = "planned messages per second";

  void addTo(Page page) {
    addSummary(page);
    page.addHtml(table());
    if (results.size() > 1) {
      page.addCharts(List.of(latencyByRate(), spectrum()));
    }
    results.forEach(result -> addRate(page, result));
  }

  /** Describes the first rate that did not keep up, or else the highest. */
  private void addSummary(Page page) {
    LatencyResult result = firstThatFellBehind().orElse(results.get(results.size() - 1));
    page.summary(
        "At " + Html.count(result.rate()) + "/s: " + result.verdict() + ". ",
        Summary.of(result.recording()),
        "");
  }

  private Optional<LatencyResult> firstThatFellBehind() {
    return results.stream().filter(result -> !result.keptUp()).findFirst();
  }

  private String table() {
    StringBuilder html =
        new StringBuilder(
            """
        <figure><figcaption>From the planned send time to the handler</figcaption>
        <table><tr><th>planned/s<th class="extra">handled/s""");
    html.append(StageTable.HEADINGS).append("<th>result</tr>\n");
    for (LatencyResult result : results) {
      html.append(
              Html.format(
                  "<tr><td>%,d<td class=\"extra\">%,.0f",
                  result.rate(), result.counts().handledRate()))
          .append(StageTable.cells(result.latency()))
          .append(
              Html.format(
                  "<td class=\"%s\">%s</tr>\n",
                  result.keptUp() ? "good" : "bad", result.verdict()));
    }
    return html + "</table></figure>\n";
  }

  private String latencyByRate() {
    Chart chart = new Chart("Latency by rate", PLANNED_RATE, "", Scale.LINEAR, Scale.LOG);
    drawByRate(chart.line("max", 1, false), 100);
    drawByRate(chart.line("p99", 0, false), 99);
    drawByRate(chart.line("p50", 2, false), 50);
    results.forEach(result -> chart.readout(result.rate(), 0, Html.count(result.rate()) + "/s"));
    firstThatFellBehind().ifPresent(result -> chart.mark(result.rate(), result.verdict()));
    return chart.toHtml();
  }

  private void drawByRate(Chart.Line line, double percentile) {
    results.forEach(result -> line.add(result.rate(), result.latency().millisAt(percentile)));
  }

  private String spectrum() {
    Chart chart = Charts.emptySpectrum();
    for (int i = 0; i < results.size(); i++) {
      LatencyResult result = results.get(i);
      Charts.drawSpectrum(chart.line(Html.count(result.rate()) + "/s", i, false), result.latency());
    }
    return chart.toHtml();
  }

  private void addRate(Page page, LatencyResult result) {
    Schedule.Counts counts = result.counts();
    page.heading(Html.count(result.rate()) + " messages per second: " + result.verdict());
    page.paragraph(
        "soft",
        String.format(
            Locale.ROOT,
            "%,d messages planned, %,d confirmed, %,d handled.",
            counts.planned(),
            counts.confirmed(),
            counts.handled()));
    result.notes().forEach(note -> page.paragraph("note", note));

    Recording recording = result.recording();
    // The consumer's own end-to-end time does not start at the planned time.
    List<SeriesName> stages =
        recording.names().stream()
            .filter(name -> !name.equals(SeriesName.of("consumer.end_to_end")))
            .sorted(Comparator.comparingInt(SeriesName::rank))
            .toList();
    StageTable table = new StageTable();
    stages.forEach(name -> table.add(name.shortLabel(), recording.get(name), false));
    page.addHtml(table.toHtml());
    Charts charts = new Charts(recording, new Recording(), Summary.of(recording).rows());
    page.addCharts(
        List.of(
            charts.spectrum(stages),
            charts.overTime(SeriesName.PLANNED),
            charts.throughput(SeriesName.of("consumer.handler")),
            charts.overTime(SeriesName.of("publisher.confirm"))));
  }
}
