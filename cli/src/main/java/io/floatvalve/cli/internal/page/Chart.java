package io.floatvalve.cli.internal.page;

import io.floatvalve.cli.internal.common.Durations;
import io.floatvalve.cli.internal.common.Html;
import io.floatvalve.cli.internal.page.Axis.Scale;
import io.floatvalve.cli.internal.page.IncidentBands.Bar;
import io.floatvalve.cli.internal.series.Span;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.DoubleSummaryStatistics;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** A line chart that is written as SVG. The colours and fonts are in {@code report.css}. */
public final class Chart {
  private static final int COLOURS = 7;
  private static final int MAX_DOTS = 12;
  private static final double LEFT = 56;
  private static final int TOP = 28;

  private record Point(double x, double y, boolean afterGap) {}

  private record Readout(double reach, String heading) {}

  private final String title;
  private final String xUnit;
  private final String yUnit;
  private final Scale xScale;
  private final Scale yScale;
  private final List<Line> lines = new ArrayList<>();
  private final Map<Integer, List<Span>> incidents = new TreeMap<>();
  private final Map<Double, String> marks = new TreeMap<>();
  private final Map<Double, Readout> readouts = new TreeMap<>();
  private final DoubleSummaryStatistics xValues = new DoubleSummaryStatistics();
  private final DoubleSummaryStatistics yValues = new DoubleSummaryStatistics();

  public Chart(String title, String xUnit, String yUnit, Scale xScale, Scale yScale) {
    this.title = title;
    this.xUnit = xUnit;
    this.yUnit = yUnit;
    this.xScale = xScale;
    this.yScale = yScale;
  }

  public Line line(String name, int colour, boolean dashed) {
    Line line = new Line(name, "line c" + (colour % COLOURS + 1) + (dashed ? " dashed" : ""));
    lines.add(line);
    return line;
  }

  /** Adds a vertical line with a label. */
  public void mark(double x, String label) {
    marks.put(x, label);
  }

  /** Shades and numbers the times of an incident, which are values of the horizontal axis. */
  void incident(int number, List<Span> times) {
    incidents.put(number, times);
  }

  /** Shows a heading, and each line's nearest value within {@code reach}, under the pointer. */
  public void readout(double x, double reach, String heading) {
    readouts.put(x, new Readout(reach, heading));
  }

  /** Extends the horizontal axis to this value. */
  void include(double x) {
    xValues.accept(x);
  }

  /** Returns the place of a value on the horizontal axis, from 0 to 1. */
  double share(double x) {
    return Axis.exact(xScale, xValues).share(x);
  }

  public final class Line {
    private final String name;
    private final String style;
    private final List<Point> points = new ArrayList<>();
    private boolean gap = true;

    private Line(String name, String style) {
      this.name = name;
      this.style = style;
    }

    /** Adds a point. On a logarithmic axis, the value 0 is drawn at the lower end. */
    public void add(double x, double y) {
      points.add(new Point(x, y, gap));
      gap = false;
      xValues.accept(x);
      if (y > 0) {
        yValues.accept(y);
      }
    }

    /** Does not connect the next point with the previous one. */
    void interrupt() {
      gap = true;
    }

    private Optional<Point> nearest(double x, double reach) {
      return points.stream()
          .filter(point -> Math.abs(point.x() - x) <= reach)
          .min(Comparator.comparingDouble(point -> Math.abs(point.x() - x)));
    }
  }

  /**
   * Returns a figure with a title, a legend, and one drawing each for wide and narrow pages. The
   * style sheet shows only the drawing that fits the page.
   */
  public String toHtml() {
    return toHtml(false, "");
  }

  /** Like {@link #toHtml()}, for a figure that may take the whole width of the page. */
  String toHtml(boolean wholeWidth, String htmlBelow) {
    if (yValues.getCount() == 0) {
      return "";
    }
    StringBuilder html = new StringBuilder();
    html.append(Html.format("<figure><figcaption>%s</figcaption>\n<ul class=\"legend\">", title));
    for (Line line : lines) {
      html.append(
          Html.format(
              "<li><svg class=\"key\" aria-hidden=\"true\"><path class=\"%s\" d=\"M1 4H19\"/></svg>%s</li>",
              line.style, line.name));
    }
    return html
        + (wholeWidth
            ? "</ul>\n<div class=\"plot whole\">" + new Drawing("widest", 1090, 220).svg()
            : "</ul>\n<div class=\"plot\">")
        + new Drawing("wide", 520, 260).svg()
        + new Drawing("narrow", 340, 230).svg()
        + readoutsHtml()
        + "</div>"
        + htmlBelow
        + "</figure>\n";
  }

  /**
   * Returns a column for each readout, which the style sheet lays over the drawing. So the page
   * needs no script. A column begins halfway from the previous one, and its content at its value.
   */
  private String readoutsHtml() {
    Axis axis = Axis.exact(xScale, xValues);
    StringBuilder html = new StringBuilder("<div class=\"readouts\" aria-hidden=\"true\">\n");
    double previous = Double.NaN;
    for (Map.Entry<Double, Readout> readout : readouts.entrySet()) {
      String values = valuesAt(readout.getKey(), readout.getValue().reach());
      if (!values.isEmpty()) {
        double at = 100 * axis.share(readout.getKey());
        double left = Double.isNaN(previous) ? 0 : (previous + at) / 2;
        html.append(
                Html.format(
                    "<i%s style=\"left:%.2f%%;padding-left:%.2f%%\" data-v=\"%s",
                    at > 50 ? " class=late" : "", left, at - left, readout.getValue().heading()))
            .append(values)
            .append("\"></i>");
        previous = at;
      }
    }
    return html + "</div>";
  }

  private String valuesAt(double x, double reach) {
    StringBuilder values = new StringBuilder();
    for (Line line : lines) {
      line.nearest(x, reach)
          .ifPresent(
              point -> values.append(Html.format("\n%s: %s", line.name, withUnit(point.y()))));
    }
    return values.toString();
  }

  private String withUnit(double value) {
    return yScale == Scale.LOG
        ? Durations.ofMillis(value)
        : (value == 0 ? "0" : Html.millis(value)) + " " + yUnit;
  }

  /** Draws the chart in one size. */
  private final class Drawing {
    private final StringBuilder svg = new StringBuilder();
    private final Axis xAxis = Axis.exact(xScale, xValues);
    private final Axis yAxis = Axis.rounded(yScale, yValues);
    private final IncidentBands bands = new IncidentBands();
    private final double right;
    private final int bottom;

    private Drawing(String kind, int width, int height) {
      right = width - 28;
      bottom = height - 38;
      incidents.forEach(
          (number, times) -> bands.add(number, times.stream().map(this::bar).toList()));
      // Further lanes extend the drawing upwards, so that the plot keeps its size.
      svg.append(
          Html.format(
              "<svg class=\"drawing %s\" viewBox=\"0 %d %d %d\" role=\"img\" aria-label=\"%s\">\n",
              kind, -bands.extraHeight(), width, height + bands.extraHeight(), title));
    }

    private Bar bar(Span time) {
      return new Bar(Math.min(right, x(time.start())), Math.min(right, x(time.end())));
    }

    private double x(double value) {
      return LEFT + xAxis.share(value) * (right - LEFT);
    }

    private double y(double value) {
      return bottom - yAxis.share(value) * (bottom - TOP);
    }

    private String svg() {
      svg.append(bands.svg(TOP, bottom));
      drawGrid();
      marks.forEach(
          (at, label) -> {
            rule("mark", x(at), TOP - 8, x(at), bottom);
            text("middle bad", x(at), 14, label);
          });
      lines.forEach(this::drawLine);
      return svg + "</svg>\n";
    }

    private void drawLine(Line line) {
      StringBuilder path = new StringBuilder();
      StringBuilder dots = new StringBuilder();
      for (Point each : line.points) {
        String at = Math.round(x(each.x()) * 10) / 10.0 + " " + Math.round(y(each.y()) * 10) / 10.0;
        path.append(each.afterGap() ? "M" + at + "h0" : "L" + at);
        dots.append('M').append(at).append("h0");
      }
      svg.append(Html.format("<path class=\"%s\" d=\"%s\"/>\n", line.style, path));
      if (line.points.size() <= MAX_DOTS) {
        svg.append(Html.format("<path class=\"%s dots\" d=\"%s\"/>\n", line.style, dots));
      }
    }

    private void drawGrid() {
      yAxis
          .ticks(yScale == Scale.LOG ? 8 : 5)
          .forEach(
              (at, label) -> {
                rule("grid", LEFT, y(at), right, y(at));
                text("end", LEFT - 7, y(at) + 4, label);
              });
      xAxis
          .ticks((int) ((right - LEFT) / 52))
          .forEach(
              (at, label) -> {
                rule("axis", x(at), bottom, x(at), bottom + 4);
                text("middle", x(at), bottom + 17, label);
              });
      rule("axis", LEFT, bottom, right, bottom);
      text("middle", (LEFT + right) / 2, bottom + 34, xUnit);
      text("start", 0, 10 - bands.extraHeight(), yUnit);
    }

    private void rule(String style, double x1, double y1, double x2, double y2) {
      svg.append(
          Html.format("<path class=\"%s\" d=\"M%.1f %.1fL%.1f %.1f\"/>", style, x1, y1, x2, y2));
    }

    private void text(String style, double x, double y, String text) {
      svg.append(
          Html.format("<text class=\"%s\" x=\"%.1f\" y=\"%.1f\">%s</text>\n", style, x, y, text));
    }
  }
}
