package io.floatvalve.cli.internal.page;

import io.floatvalve.cli.internal.common.Durations;
import io.floatvalve.cli.internal.common.Html;
import io.floatvalve.cli.internal.incidents.Instances;
import io.floatvalve.cli.internal.incidents.Summary;
import java.util.Comparator;
import java.util.List;

/** Writes the tables of the incidents and of the instances. A table without rows is left out. */
public final class SummaryTables {
  private static final int MAX_INSTANCES = 12;

  private SummaryTables() {}

  static String incidents(List<Summary.Row> rows) {
    if (rows.isEmpty()) {
      return "";
    }
    StringBuilder html =
        new StringBuilder(
            "<table class=\"incidents\"><tr><th><th>when<th>how long<th>where<th>measured<th>cause</tr>\n");
    int number = 0;
    for (Summary.Row row : rows) {
      html.append(
          Html.format(
              "<tr><td class=\"bad\">%d<td>%s<td>%s<td>%s<b>%s</b><td>%s<td>%s</tr>\n",
              ++number,
              row.when(),
              row.length(),
              row.names(),
              row.instances(),
              row.measured().replaceAll("(?<=\\d) ", "\u00a0"),
              row.cause()));
      if (!row.findings().isEmpty()) {
        html.append(
            Html.format(
                "<tr class=\"found\"><td><td colspan=\"5\">Findings: %s</tr>\n",
                String.join("; ", row.findings())));
      }
    }
    return html + "</table>\n";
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
