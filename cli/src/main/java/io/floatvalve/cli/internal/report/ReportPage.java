package io.floatvalve.cli.internal.report;

import io.floatvalve.cli.internal.incidents.Summary;
import io.floatvalve.cli.internal.page.Charts;
import io.floatvalve.cli.internal.page.Page;
import io.floatvalve.cli.internal.page.SummaryTables;
import io.floatvalve.cli.internal.series.Recording;
import io.floatvalve.cli.internal.series.SeriesName;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * The page of {@code floatvalve report}.
 *
 * @param baseline empty if nothing is compared
 */
record ReportPage(Recording run, Recording baseline, Summary summary) {
  /** With more publishers and consumers than this, the page folds their stages away. */
  private static final int MAX_UNFOLDED = 10;

  void addTo(Page page) {
    Charts charts = new Charts(run, baseline, summary.rows());
    page.summary("", summary, charts.rates(summary.bands()));
    Set<SeriesName> names = new TreeSet<>(run.names());
    names.addAll(baseline.names());
    Collection<List<SeriesName>> owners = grouped(names, SeriesName::work);
    if (owners.size() > MAX_UNFOLDED) {
      new LargeServicePage(run, baseline, summary).addTo(page, owners);
    } else {
      addUnfolded(page, charts, names);
    }
  }

  private void addUnfolded(Page page, Charts charts, Set<SeriesName> names) {
    StageFigures figures = new StageFigures(run, baseline);
    page.addHtml(SummaryTables.instances(summary.instances()));
    page.addHtml(figures.table(names, SeriesName::label));
    for (List<SeriesName> stages : grouped(names, SeriesName::source)) {
      page.heading(stages.get(0).source());
      page.addHtml(figures.charts(charts, stages));
    }
  }

  private static Collection<List<SeriesName>> grouped(
      Set<SeriesName> names, Function<SeriesName, Object> key) {
    return names.stream()
        .collect(Collectors.groupingBy(key, LinkedHashMap::new, Collectors.toList()))
        .values();
  }
}
