package io.floatvalve.benchmarks.fleet;

import io.floatvalve.benchmarks.broker.Broker;
import java.util.List;
import java.util.Locale;

/** Draws the deciding figures of some cases as SVG, with a column of bars for each broker. */
final class FleetChart {

  private static final String STYLE =
      """
      <style>
        text { font: 13px system-ui, sans-serif; fill: #24292f }
        rect { fill: #9aa4af }
        .floatvalve { fill: #1f77b4 }
        @media (prefers-color-scheme: dark) {
          text { fill: #e6edf3 }
          rect { fill: #6b7682 }
          .floatvalve { fill: #58a6ff }
        }
      </style>
      """;

  private static final int NAME_WIDTH = 230;
  private static final int COLUMN_WIDTH = 255;
  private static final int BAR_WIDTH = 175;
  private static final int ROW_HEIGHT = 24;

  private final List<Setting> settings;
  private final StringBuilder shapes = new StringBuilder();
  private int top;

  FleetChart(List<Setting> settings) {
    this.settings = settings;
  }

  /** Draws a case below the earlier ones, with a scale of its own. */
  FleetChart add(String title, List<Row> rows) {
    double longest =
        rows.stream()
            .flatMap(row -> settings.stream().map(row::figure))
            .mapToDouble(Seconds::value)
            .max()
            .orElseThrow();
    shapes.append(text(0, top, "font-weight:600", title));
    for (int i = 0; i < settings.size(); i++) {
      shapes.append(text(NAME_WIDTH - 10, top + i + 2, "text-anchor:end", name(settings.get(i))));
    }
    int x = NAME_WIDTH;
    for (Row row : rows) {
      shapes.append(text(x, top + 1, "font-weight:600", row.broker().title));
      for (int i = 0; i < settings.size(); i++) {
        shapes.append(bar(x, top + i + 2, settings.get(i), row.figure(settings.get(i)), longest));
      }
      x += COLUMN_WIDTH;
    }
    top += settings.size() + 3;
    return this;
  }

  String toSvg() {
    return String.format(
        Locale.ROOT,
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"%1$d\" viewBox=\"0 0 %1$d %2$d\""
            + " role=\"img\" aria-label=\"%3$s\">%n%4$s%5$s</svg>%n",
        NAME_WIDTH + Broker.Kind.values().length * COLUMN_WIDTH,
        ROW_HEIGHT * (top - 1),
        "Floatvalve compared with fixed prefetch values and other libraries",
        STYLE,
        shapes);
  }

  private static String name(Setting setting) {
    return switch (setting) {
      case DEFAULT -> "Floatvalve";
      case PEER -> Broker.Kind.RABBIT.peer + ", " + Broker.Kind.PULSAR.peer;
      default -> "fixed prefetch of " + setting.prefetch;
    };
  }

  private static String bar(int x, int line, Setting setting, Seconds time, double longest) {
    long length = Math.max(2, Math.round(time.value() / longest * BAR_WIDTH));
    return String.format(
            Locale.ROOT,
            "<rect class=\"%s\" x=\"%d\" y=\"%d\" width=\"%d\" height=\"%d\" rx=\"2\"/>",
            setting == Setting.DEFAULT ? "floatvalve" : "other",
            x,
            line * ROW_HEIGHT + 3,
            length,
            ROW_HEIGHT - 6)
        + text(x + length + 6, line, "text-anchor:start", time + " s");
  }

  private static String text(long x, int line, String style, String content) {
    return String.format(
        Locale.ROOT,
        "<text x=\"%d\" y=\"%d\" style=\"%s\">%s</text>%n",
        x,
        line * ROW_HEIGHT + 17,
        style,
        content.replace(">", "&gt;"));
  }
}
