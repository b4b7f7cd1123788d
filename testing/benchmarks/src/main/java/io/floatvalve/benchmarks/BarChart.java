package io.floatvalve.benchmarks;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** Draws a horizontal bar chart as SVG, with colours for light and dark pages. */
public final class BarChart {
  private static final int WIDTH = 720;
  private static final int NAME_WIDTH = 170;
  private static final int VALUE_WIDTH = 170;
  private static final int ROW_HEIGHT = 30;

  /** The colours of all charts. */
  public static final String STYLE =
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

  private record Bar(String name, double value, String label) {}

  private final String title;
  private final List<Bar> bars = new ArrayList<>();

  BarChart(String title) {
    this.title = title;
  }

  void addBar(String name, double value, String label) {
    bars.add(new Bar(name, value, label));
  }

  String toSvg() {
    double largest = bars.stream().mapToDouble(Bar::value).max().orElse(1);
    StringBuilder svg = new StringBuilder();
    svg.append(
        String.format(
            Locale.ROOT,
            "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 %d %d\" role=\"img\""
                + " aria-label=\"%s\">%n%s",
            WIDTH,
            ROW_HEIGHT * bars.size() + 8,
            title.replace("'", "&#39;"),
            STYLE));
    int y = 4;
    for (Bar bar : bars) {
      double length = Math.max(2, bar.value() / largest * (WIDTH - NAME_WIDTH - VALUE_WIDTH));
      svg.append(
          String.format(
              Locale.ROOT,
              "<text x=\"%d\" y=\"%d\" text-anchor=\"end\">%s</text>"
                  + "<rect class=\"%s\" x=\"%d\" y=\"%d\" width=\"%.1f\" height=\"%d\" rx=\"2\"/>"
                  + "<text x=\"%.1f\" y=\"%d\">%s</text>%n",
              NAME_WIDTH - 8,
              y + 19,
              bar.name().replace("'", "&#39;"),
              bar.name().equals("Floatvalve") ? "floatvalve" : "other",
              NAME_WIDTH,
              y + 4,
              length,
              ROW_HEIGHT - 8,
              NAME_WIDTH + length + 8,
              y + 19,
              bar.label()));
      y += ROW_HEIGHT;
    }
    return svg.append("</svg>\n").toString();
  }
}
