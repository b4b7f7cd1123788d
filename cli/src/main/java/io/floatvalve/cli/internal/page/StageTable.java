package io.floatvalve.cli.internal.page;

import io.floatvalve.cli.internal.common.Durations;
import io.floatvalve.cli.internal.common.Html;
import io.floatvalve.cli.internal.page.Axis.Scale;
import io.floatvalve.cli.internal.series.Series;
import java.util.ArrayList;
import java.util.DoubleSummaryStatistics;
import java.util.List;
import java.util.stream.Stream;

/** A table with the percentiles of several series, and a bar for each on one logarithmic axis. */
public final class StageTable {
  public static final String HEADINGS =
      "<th>p50<th class=\"extra\">p90<th>p99<th class=\"extra\">p99.9<th>max";

  private record Row(String label, Series series, String style) {}

  private final List<Row> rows = new ArrayList<>();
  private final DoubleSummaryStatistics millis = new DoubleSummaryStatistics();

  public void add(String label, Series series, boolean isBaseline) {
    rows.add(new Row(label, series, isBaseline ? "baseline" : "stage"));
    millis.accept(Math.max(0.001, series.millisAt(50)));
    millis.accept(Math.max(0.001, series.millisAt(100)));
  }

  /** Returns the cells below {@link #HEADINGS}. */
  public static String cells(Series series) {
    return Html.format(
        "<td>%s<td class=\"extra\">%s<td>%s<td class=\"extra\">%s<td>%s",
        Stream.of(50.0, 90.0, 99.0, 99.9, 100.0)
            .map(series::millisAt)
            .map(Durations::ofMillis)
            .toArray());
  }

  public String toHtml() {
    Axis axis = Axis.rounded(Scale.LOG, millis);
    StringBuilder html =
        new StringBuilder(
            """
        <figure><figcaption>Stages</figcaption>
        <p class="legend extra">A bar reaches from p50 to p99, and its line to the maximum.</p>
        <table><tr><th>stage<th class="extra">messages""");
    html.append(HEADINGS).append("<th class=\"range extra\"><div>");
    axis.ticks(7)
        .forEach(
            (at, label) ->
                html.append(
                    Html.format(
                        "<span style=\"left:%.1f%%\">%s</span>", 100 * axis.share(at), label)));
    html.append("</div></tr>\n");
    for (Row row : rows) {
      Series series = row.series();
      html.append(
              Html.format(
                  "<tr class=\"%s\"><td>%s<td class=\"extra\">%,d",
                  row.style(), row.label(), series.count()))
          .append(cells(series))
          .append("<td class=\"range extra\"><div>")
          .append(bar("tail", axis, series.millisAt(99), series.millisAt(100)))
          .append(bar("bar", axis, series.millisAt(50), series.millisAt(99)))
          .append("</div></tr>\n");
    }
    return html + "</table></figure>\n";
  }

  private static String bar(String style, Axis axis, double from, double to) {
    return Html.format(
        "<i class=\"%s\" style=\"left:%.1f%%;right:%.1f%%\"></i>",
        style, 100 * axis.share(from), 100 - 100 * axis.share(to));
  }
}
