package io.floatvalve.cli.internal.page;

import io.floatvalve.cli.internal.common.Html;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;

/**
 * Draws the incidents of one drawing: bars in lanes above the plot, and one shade behind it for all
 * of them.
 *
 * <p>An incident has its lane from its first time to its last, and a thin line connects those
 * times. Another incident uses that lane only afterwards. All lengths are in the units of the
 * drawing, and are rounded to whole ones, so that frequent incidents give no larger page.
 */
final class IncidentBands {
  private static final int LANE_HEIGHT = 16;
  private static final int BAR_HEIGHT = 14;
  private static final int MIN_WIDTH = 2;

  /** The place of one time of an incident. */
  record Bar(double left, double right) {}

  private final List<Integer> laneEnds = new ArrayList<>();
  private final BitSet shaded = new BitSet();
  private final StringBuilder lanes = new StringBuilder();

  /** Adds the times of an incident in their order. The first one gets the number. */
  void add(int number, List<Bar> times) {
    BitSet bars = new BitSet();
    for (Bar time : times) {
      int left = (int) Math.round(time.left);
      bars.set(left, Math.max(left + MIN_WIDTH, (int) Math.round(time.right)));
    }
    shaded.or(bars);
    int middle = (int) Math.round((times.get(0).left + times.get(0).right) / 2);
    int halfLabel = 2 + 4 * Integer.toString(number).length();
    bars.set(middle - halfLabel, middle + halfLabel);
    int first = bars.nextSetBit(0);
    int top = LANE_HEIGHT * takeLane(first, bars.length());
    lanes.append(
        Html.format(
            "<path class=\"bad\" d=\"%sM%d %dH%dv1H%2$dz\"/><text class=\"number\" x=\"%d\" y=\"%d\">%d</text>\n",
            rectangles(bars, top, BAR_HEIGHT),
            first,
            top + BAR_HEIGHT / 2,
            bars.length(),
            middle,
            top + 11,
            number));
  }

  private int takeLane(int left, int right) {
    for (int lane = 0; lane < laneEnds.size(); lane++) {
      if (laneEnds.get(lane) < left) {
        laneEnds.set(lane, right);
        return lane;
      }
    }
    laneEnds.add(right);
    return laneEnds.size() - 1;
  }

  /** Returns the height of the lanes beyond the first, for which each drawing has space. */
  int extraHeight() {
    return LANE_HEIGHT * Math.max(0, laneEnds.size() - 1);
  }

  /** Returns the shade of a plot between these heights, and the lanes above it. */
  String svg(int top, int bottom) {
    return shaded.isEmpty()
        ? ""
        : Html.format(
                "<path class=\"band\" d=\"%s\"/><g transform=\"translate(0 %d)\">\n",
                rectangles(shaded, top, bottom - top), top - BAR_HEIGHT - extraHeight())
            + lanes
            + "</g>";
  }

  private static String rectangles(BitSet columns, int top, int height) {
    StringBuilder path = new StringBuilder();
    int left = columns.nextSetBit(0);
    while (left >= 0) {
      int right = columns.nextClearBit(left);
      path.append("M" + left + " " + top + "H" + right + "v" + height + "H" + left + "z");
      left = columns.nextSetBit(right);
    }
    return path.toString();
  }
}
