package io.floatvalve.cli.internal.report;

import io.floatvalve.cli.internal.common.Durations;
import io.floatvalve.cli.internal.common.Html;
import io.floatvalve.cli.internal.incidents.Summary;
import io.floatvalve.cli.internal.page.Charts;
import io.floatvalve.cli.internal.page.Overview;
import io.floatvalve.cli.internal.page.Page;
import io.floatvalve.cli.internal.page.SummaryTables;
import io.floatvalve.cli.internal.series.Recording;
import io.floatvalve.cli.internal.series.SeriesName;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;

/**
 * What follows the incidents on the page of a large service: one row for each publisher and
 * consumer, from which its stages unfold. Its charts mark only its own incidents.
 */
final class LargeServicePage {
  /** The charts of one consumer take about 70 kB. */
  private static final int MAX_CHARTED = 20;

  /** Readers open these first, so they always have charts. */
  private static final int FIRST_ROWS = 5;

  private final Recording run;
  private final Recording baseline;
  private final Summary summary;
  private final List<Summary.Row> incidents;
  private final StageFigures figures;

  LargeServicePage(Recording run, Recording baseline, Summary summary) {
    this.run = run;
    this.baseline = baseline;
    this.summary = summary;
    incidents = summary.rows();
    figures = new StageFigures(run, baseline);
  }

  void addTo(Page page, Collection<List<SeriesName>> stagesOfOwners) {
    List<Owner> owners =
        stagesOfOwners.stream()
            .map(each -> Owner.of(each, run, baseline, summary))
            .sorted(Owner.TROUBLED_THEN_SLOWEST)
            .toList();
    List<Owner> charted = charted(owners);
    page.heading(Html.count(owners.size()) + " publishers and consumers");
    page.paragraph(
        "soft",
        "The troubled ones come first, then those "
            + (baseline.names().isEmpty() ? "with the highest p99." : "whose p99 has grown most.")
            + " Open a row to see its stages."
            + (charted.size() == owners.size()
                ? ""
                : " Only "
                    + MAX_CHARTED
                    + " have charts: the first rows, the troubled ones and the busiest. To chart others, select them with --tag NAME."));
    Overview overview = new Overview();
    owners.forEach(owner -> addRow(overview, owner, charted.contains(owner)));
    page.addHtml(overview.toHtml());
  }

  /** Each incident gets one row with charts first, or one that affects many would take them all. */
  private List<Owner> charted(List<Owner> rows) {
    List<Owner> wanted = new ArrayList<>(rows.stream().limit(FIRST_ROWS).toList());
    for (Summary.Row incident : incidents) {
      rows.stream().filter(each -> incident.affects(each.shown())).limit(1).forEach(wanted::add);
    }
    rows.stream().sorted(Owner.TROUBLED_THEN_BUSIEST).forEach(wanted::add);
    return wanted.stream().distinct().limit(MAX_CHARTED).toList();
  }

  private void addRow(Overview overview, Owner owner, boolean hasCharts) {
    SeriesName shown = owner.shown();
    List<Summary.Row> own = incidents.stream().filter(each -> each.affects(shown)).toList();
    overview.add(
        shown,
        (run.has(shown) ? run : baseline).get(shown),
        own,
        remarks(owner, hasCharts),
        figures.table(owner.stages(), SeriesName::shortLabel)
            + SummaryTables.instances(
                owner.instances().isEmpty() ? List.of() : List.of(owner.instances()))
            + (hasCharts ? figures.charts(new Charts(run, baseline, own), owner.stages()) : ""));
  }

  private List<String> remarks(Owner owner, boolean hasCharts) {
    SeriesName shown = owner.shown();
    List<String> remarks = new ArrayList<>();
    if (!shown.stage().isEmpty()) {
      remarks.add((shown.isOfPublisher() ? "publisher: " : "consumer: ") + shown.shortLabel());
    }
    if (owner.incidentSeconds() > 0) {
      remarks.add(Durations.ofSeconds(owner.incidentSeconds()) + " in incidents");
    }
    if (owner.instancesDiffer()) {
      remarks.add("an instance stands out");
    }
    if (run.has(shown)) {
      figures.change(shown, 99).ifPresent(change -> remarks.add("p99 " + change));
    } else {
      remarks.add("only in the baseline");
    }
    if (hasCharts) {
      remarks.add("charts");
    }
    return remarks;
  }
}
