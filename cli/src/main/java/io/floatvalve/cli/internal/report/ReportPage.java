package io.floatvalve.cli.internal.report;

import io.floatvalve.cli.internal.common.Durations;
import io.floatvalve.cli.internal.common.Html;
import io.floatvalve.cli.internal.incidents.Summary;
import io.floatvalve.cli.internal.page.Charts;
import io.floatvalve.cli.internal.page.Page;
import io.floatvalve.cli.internal.page.StageTable;
import io.floatvalve.cli.internal.page.SummaryTables;
import io.floatvalve.cli.internal.series.Recording;
import io.floatvalve.cli.internal.series.SeriesName;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * The page of {@code floatvalve report}.
 *
 * @param baseline empty if nothing is compared
 */
record ReportPage(Recording run, Recording baseline, Summary summary) {
  void addTo(Page page) {
    Charts charts = new Charts(run, baseline, summary.rows());
    page.summary("", summary, charts.rates(summary.bands()));
    page.addHtml(SummaryTables.instances(summary.instances()));
    Set<SeriesName> names = new TreeSet<>(run.names());
    names.addAll(baseline.names());
    page.addHtml(table(names));
    names.stream()
        .collect(Collectors.groupingBy(SeriesName::source, LinkedHashMap::new, Collectors.toList()))
        .forEach((source, stages) -> addSource(page, charts, source, stages));
  }

  private String table(Set<SeriesName> names) {
    StageTable table = new StageTable();
    for (SeriesName name : names) {
      if (run.has(name)) {
        table.add(name.label(), run.get(name), false);
      }
      if (baseline.has(name)) {
        table.add(
            run.has(name) ? "baseline" : name.label() + " (only in the baseline)",
            baseline.get(name),
            true);
      }
    }
    return table.toHtml();
  }

  private void addSource(Page page, Charts charts, String source, List<SeriesName> stages) {
    page.heading(source);
    SeriesName whole = stages.get(0);
    if (run.has(whole)) {
      page.addHtml(tiles(whole));
    }
    List<SeriesName> wholeStages = stages.stream().filter(name -> !name.isSubset()).toList();
    List<SeriesName> drawn = wholeStages.isEmpty() ? stages : wholeStages;
    List<String> figures = new ArrayList<>(List.of(charts.spectrum(drawn)));
    drawn.forEach(stage -> figures.add(charts.overTime(stage)));
    figures.add(charts.throughput(whole));
    page.addCharts(figures);
  }

  private String tiles(SeriesName name) {
    StringBuilder html = new StringBuilder("<ul class=\"tiles\">\n");
    for (double percentile : new double[] {50, 99, 99.9, 100}) {
      double millis = run.get(name).millisAt(percentile);
      double before = baseline.has(name) ? baseline.get(name).millisAt(percentile) : 0;
      html.append(
          Html.format(
              "<li>%s, %s<b>%s</b>",
              name.shortLabel(),
              percentile == 100 ? "max" : Html.percentile(percentile),
              Durations.ofMillis(millis)));
      if (before > 0) {
        html.append(
            Html.format(
                "%+,d %% from %s",
                Math.round(100 * (millis / before - 1)), Durations.ofMillis(before)));
      }
      html.append("</li>\n");
    }
    return html + "</ul>\n";
  }
}
