package io.floatvalve.cli;

import java.util.Collections;
import java.util.List;
import java.util.regex.Pattern;

/** An incident as a chart has it: its number, and the upper edge of each of its bars. */
record DrawnIncident(int number, List<Integer> tops) {
  private static final Pattern LANE =
      Pattern.compile("<path class=\"bad\" d=\"([^\"]*)\"/><text[^>]*>(\\d+)<");
  private static final Pattern BAR = Pattern.compile("M\\d+ (\\d+)H\\d+v14");

  /** Returns the first drawing of a size: widest, wide or narrow. */
  static String drawing(String html, String size) {
    return html.split("\"drawing " + size + '"', 2)[1].split("</svg>", 2)[0];
  }

  static List<DrawnIncident> in(String html, String size) {
    return LANE.matcher(drawing(html, size))
        .results()
        .map(lane -> new DrawnIncident(Integer.parseInt(lane.group(2)), tops(lane.group(1))))
        .toList();
  }

  private static List<Integer> tops(String path) {
    return BAR.matcher(path).results().map(bar -> Integer.parseInt(bar.group(1))).toList();
  }

  /** Returns an incident with this many bars in a lane, of which the highest is 0. */
  static DrawnIncident inLane(int number, int lane, int bars) {
    return new DrawnIncident(number, Collections.nCopies(bars, 16 * lane));
  }
}
