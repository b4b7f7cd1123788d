package io.floatvalve.cli.internal.report;

import io.floatvalve.cli.internal.common.Durations;
import io.floatvalve.cli.internal.common.Html;
import io.floatvalve.cli.internal.page.Charts;
import io.floatvalve.cli.internal.page.Page;
import io.floatvalve.cli.internal.page.StageTable;
import io.floatvalve.cli.internal.series.Recording;
import io.floatvalve.cli.internal.series.SeriesName;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Function;

/**
 * Writes the HTML that shows some stages beside their baseline.
 *
 * @param baseline empty if nothing is compared
 */
record StageFigures(Recording run, Recording baseline) {
  String table(Collection<SeriesName> names, Function<SeriesName, String> label) {
    StageTable table = new StageTable();
    for (SeriesName name : names) {
      if (run.has(name)) {
        table.add(label.apply(name), run.get(name), false);
      }
      if (baseline.has(name)) {
        table.add(
            run.has(name) ? "baseline" : label.apply(name) + " (only in the baseline)",
            baseline.get(name),
            true);
      }
    }
    return table.toHtml();
  }

  /** Returns the percentiles of the first stage, and the charts of all. */
  String charts(Charts charts, List<SeriesName> stages) {
    SeriesName whole = stages.get(0);
    List<SeriesName> wholeStages = stages.stream().filter(name -> !name.isSubset()).toList();
    List<SeriesName> drawn = wholeStages.isEmpty() ? stages : wholeStages;
    List<String> figures = new ArrayList<>(List.of(charts.spectrum(drawn)));
    drawn.forEach(stage -> figures.add(charts.overTime(stage)));
    figures.add(charts.throughput(whole));
    return (run.has(whole) ? tiles(whole) : "") + Page.inColumns(figures);
  }

  private String tiles(SeriesName name) {
    StringBuilder html = new StringBuilder("<ul class=\"tiles\">\n");
    for (double percentile : new double[] {50, 99, 99.9, 100}) {
      html.append(
          Html.format(
              "<li>%s, %s<b>%s</b>%s</li>\n",
              name.shortLabel(),
              percentile == 100 ? "max" : Html.percentile(percentile),
              Durations.ofMillis(run.get(name).millisAt(percentile)),
              change(name, percentile).orElse("")));
    }
    return html + "</ul>\n";
  }

  /** Compares a percentile of the run with the baseline, such as "+50 % from 20.0 ms". */
  Optional<String> change(SeriesName name, double percentile) {
    double before = baseline.has(name) ? baseline.get(name).millisAt(percentile) : 0;
    if (before <= 0) {
      return Optional.empty();
    }
    long percent = Math.round(100 * (run.get(name).millisAt(percentile) / before - 1));
    return Optional.of(
        String.format(Locale.ROOT, "%+,d %% from %s", percent, Durations.ofMillis(before)));
  }
}
