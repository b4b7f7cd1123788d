package io.floatvalve.cli.internal.page;

import io.floatvalve.cli.internal.common.Html;
import io.floatvalve.cli.internal.incidents.Summary;
import io.floatvalve.cli.internal.series.Span;
import java.util.BitSet;
import java.util.List;
import java.util.function.DoubleUnaryOperator;

/** Draws a row for each finding below a chart, with a band wherever it was present. */
final class FindingBands {
  /** Bands are rounded to this part of the axis, so that a long log gives no larger page. */
  private static final int PARTS = 500;

  private FindingBands() {}

  /** {@code share} returns the place of a time on the axis, from 0 to 1. */
  static String toHtml(List<Summary.Band> bands, DoubleUnaryOperator share) {
    if (bands.isEmpty()) {
      return "";
    }
    StringBuilder html =
        new StringBuilder(
            "<details><summary>Findings over time</summary><ul class=\"findings\" aria-label=\"Findings\">\n");
    for (Summary.Band band : bands) {
      html.append(
          Html.format(
              "<li>%s<svg viewBox=\"0 0 %d 1\" preserveAspectRatio=\"none\" aria-hidden=\"true\"><path d=\"%s\"/></svg></li>\n",
              band.label(), PARTS, path(band.times(), share)));
    }
    return html + "</ul></details>";
  }

  private static String path(List<Span> times, DoubleUnaryOperator share) {
    BitSet parts = new BitSet();
    for (Span time : times) {
      int from = Math.min(PARTS - 1, (int) Math.round(PARTS * share.applyAsDouble(time.start())));
      parts.set(
          from, Math.max(from + 1, (int) Math.round(PARTS * share.applyAsDouble(time.end()))));
    }
    StringBuilder path = new StringBuilder();
    for (int from = parts.nextSetBit(0);
        from >= 0;
        from = parts.nextSetBit(parts.nextClearBit(from))) {
      path.append('M').append(from).append(" .5H").append(parts.nextClearBit(from));
    }
    return path.toString();
  }
}
