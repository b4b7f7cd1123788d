package io.floatvalve.cli.internal.page;

import io.floatvalve.cli.internal.common.Html;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Shades the incidents in one drawing, and puts the number of each on a bar as wide as its band.
 * Bars that would touch go into different rows. Bands that are too close to tell apart share a
 * label if their numbers follow each other, such as "2–5". All lengths are in the units of the
 * drawing.
 */
final class IncidentBands {
  private static final double ROW_HEIGHT = 16;
  private static final double MAX_SHARED_WIDTH = 16;

  private record Label(int first, int last, double left, double right) {
    String text() {
      return first == last ? Integer.toString(first) : first + "–" + last;
    }

    double middle() {
      return (left + right) / 2;
    }

    double width() {
      return Math.max(right - left, 4 + 7.5 * text().length());
    }
  }

  private final double top;
  private final double bottom;
  private final StringBuilder shades = new StringBuilder();
  private final List<Label> labels = new ArrayList<>();

  IncidentBands(double top, double bottom) {
    this.top = top;
    this.bottom = bottom;
  }

  /** Adds a time of an incident, which must not begin before the previous one. */
  void add(int number, double left, double right) {
    shades.append(
        Html.format(
            "<rect class=\"band\" x=\"%.1f\" y=\"%.0f\" width=\"%.1f\" height=\"%.0f\"/>",
            left, top, Math.max(2, right - left), bottom - top));
    if (!labels.isEmpty()) {
      Label previous = labels.get(labels.size() - 1);
      Label both =
          new Label(
              previous.first,
              Math.max(previous.last, number),
              previous.left,
              Math.max(previous.right, right));
      boolean follows = number >= previous.first && number <= previous.last + 1;
      if (follows && both.right - both.left <= MAX_SHARED_WIDTH) {
        labels.set(labels.size() - 1, both);
        return;
      }
    }
    labels.add(new Label(number, number, left, right));
  }

  String shadesSvg() {
    return shades.toString();
  }

  String labelsSvg() {
    StringBuilder svg = new StringBuilder();
    double[] rowEnds = new double[(int) ((bottom - top) / ROW_HEIGHT) + 1];
    for (Label label : labels) {
      double left = label.middle() - label.width() / 2;
      int row = freestRow(rowEnds, left);
      rowEnds[row] = left + label.width() + 1;
      double y = top - 14 + row * ROW_HEIGHT;
      svg.append(
          Html.format(
              "<rect class=\"bad\" x=\"%.1f\" y=\"%.0f\" width=\"%.1f\" height=\"14\"/><text class=\"number\" x=\"%.1f\" y=\"%.0f\">%s</text>\n",
              left, y, label.width(), label.middle(), y + 11, label.text()));
    }
    return svg.toString();
  }

  /** Returns the first row that is free from {@code left} on, or else the one that ends first. */
  private static int freestRow(double[] rowEnds, double left) {
    return IntStream.range(0, rowEnds.length)
        .boxed()
        .min(Comparator.comparingDouble(row -> Math.max(left, rowEnds[row])))
        .orElseThrow();
  }
}
