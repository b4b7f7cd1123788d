package io.floatvalve.cli.internal.page;

import io.floatvalve.cli.internal.common.Durations;
import io.floatvalve.cli.internal.common.Html;
import io.floatvalve.cli.internal.incidents.Summary;
import io.floatvalve.cli.internal.series.Series;
import io.floatvalve.cli.internal.series.SeriesName;
import java.util.List;

/** A table with one row for each publisher and consumer, from which its details unfold. */
public final class Overview {
  private static final int MAX_BADGES = 5;

  private final StringBuilder html =
      new StringBuilder(
          """
          <div class="overview">
          <div class="row"><span>name</span><span class="extra">messages</span><span class="extra">p50</span><span>p99</span><span>max</span></div>
          """);

  /** Adds a row with the latencies of one stage. The remarks follow the name. */
  public void add(
      SeriesName stage,
      Series series,
      List<Summary.Row> incidents,
      List<String> remarks,
      String detailsHtml) {
    html.append(Html.format("<details><summary class=\"row\"><span><b>%s</b>", stage.source()));
    incidents.stream()
        .limit(MAX_BADGES)
        .forEach(each -> html.append(Html.format(" <i class=\"badge\">%d</i>", each.number())));
    html.append(incidents.size() > MAX_BADGES ? " …" : "");
    html.append(
        Html.format(
            " <small>%s</small></span><span class=\"extra\">%,d</span><span class=\"extra\">%s</span><span>%s</span><span>%s</span></summary>\n",
            String.join(" · ", remarks),
            series.count(),
            Durations.ofMillis(series.millisAt(50)),
            Durations.ofMillis(series.millisAt(99)),
            Durations.ofMillis(series.millisAt(100))));
    html.append(detailsHtml).append("</details>\n");
  }

  public String toHtml() {
    return html + "</div>\n";
  }
}
