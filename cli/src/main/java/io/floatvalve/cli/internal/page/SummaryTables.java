package io.floatvalve.cli.internal.page;

import io.floatvalve.cli.internal.common.Durations;
import io.floatvalve.cli.internal.common.Html;
import io.floatvalve.cli.internal.incidents.Instances;
import io.floatvalve.cli.internal.incidents.Summary;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Collectors;

/** Writes the list of the incidents and the table of the instances. An empty one is left out. */
public final class SummaryTables {
  private static final int MAX_INSTANCES = 12;

  private SummaryTables() {}

  static String incidents(List<Summary.Row> rows) {
    if (rows.isEmpty()) {
      return "";
    }
    StringBuilder html = new StringBuilder("<ol class=\"incidents\">\n");
    for (Summary.Row row : rows) {
      html.append(
          Html.format(
              "<li><span class=\"badge\">%d</span><div><h3>%s</h3>%s<b>%s</b><small>%s, for %s</small></div><div>%s",
              row.number(),
              row.heading(),
              row.names(),
              row.instances().isEmpty() ? "" : " in " + row.instances(),
              row.when(),
              row.length(),
              row.measured().replaceAll("(?<=\\d) ", "\u00a0")));
      html.append(folded(row.findings())).append("</div></li>\n");
    }
    return html + "</ol>\n";
  }

  private static String folded(List<String> findings) {
    return findings.isEmpty()
        ? ""
        : findings.stream()
            .map(each -> Html.format("<li>%s</li>", each))
            .collect(
                Collectors.joining(
                    "", "<details><summary>Findings</summary><ul>", "</ul></details>"));
  }

  public static String instances(List<List<Summary.Compared>> groups) {
    if (groups.isEmpty()) {
      return "";
    }
    StringBuilder html =
        new StringBuilder(
            """
        <figure><figcaption>Instances</figcaption>
        <table><tr><th>instance<th class="extra">logged for<th class="extra">messages<th>failed<th>mean<th>max<th class="extra">own incidents</tr>
        """);
    for (List<Summary.Compared> group : groups) {
      String shown =
          group.size() > MAX_INSTANCES
              ? " (" + MAX_INSTANCES + " of " + group.size() + " instances)"
              : "";
      html.append(
          Html.format(
              "<tr><th colspan=\"7\">%s%s</tr>\n", group.get(0).row().work().label(), shown));
      group.stream()
          .sorted(
              Comparator.comparing(Summary.Compared::standsOut)
                  .thenComparingDouble(each -> each.row().meanMillis())
                  .reversed())
          .limit(MAX_INSTANCES)
          .forEach(each -> html.append(row(each)));
    }
    return html + "</table></figure>\n";
  }

  private static String row(Summary.Compared instance) {
    Instances.Row row = instance.row();
    return Html.format(
        "<tr class=\"%s\"><td>%s<td class=\"extra\">%s<td class=\"extra\">%,.0f<td>%.1f %%<td>%s<td>%s<td class=\"extra\">%d</tr>\n",
        instance.standsOut() ? "odd" : "instance",
        row.instance(),
        Durations.ofSeconds(row.span().seconds()),
        row.attempts(),
        100 * row.failedShare(),
        Durations.ofMillis(row.meanMillis()),
        Durations.ofMillis(row.maxMillis()),
        instance.incidents());
  }
}
