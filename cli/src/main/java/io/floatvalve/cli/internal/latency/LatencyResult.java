package io.floatvalve.cli.internal.latency;

import io.floatvalve.Event;
import io.floatvalve.cli.internal.common.Durations;
import io.floatvalve.cli.internal.common.Html;
import io.floatvalve.cli.internal.incidents.Stall;
import io.floatvalve.cli.internal.series.Recording;
import io.floatvalve.cli.internal.series.Series;
import io.floatvalve.cli.internal.series.SeriesName;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * The result of {@code floatvalve latency} at one rate, and the verdict on it. The broker has kept
 * up if all messages were confirmed and handled, at 95 % of the planned rate or more, without a
 * stall. The problems are what the publisher and the consumer reported meanwhile.
 *
 * <p>A run is throttled if the broker has blocked the connection or a rate limit was recognized,
 * and has failed if the connection was lost or messages were not confirmed. It has stalled if it
 * reached the rate apart from a pause of a second or more. Otherwise it is saturated, by the
 * broker, the network, this machine or a limit that was not recognized.
 */
record LatencyResult(
    int rate,
    Schedule.Counts counts,
    Recording recording,
    Map<Event.Type, String> problems,
    double cpuLoad) {
  private static final double KEPT_UP_SHARE = 0.95;
  private static final double BUSY_CPU = 0.9;

  Series latency() {
    return recording.get(SeriesName.PLANNED);
  }

  boolean keptUp() {
    return reachedRate(0) && !stalled();
  }

  private boolean stalled() {
    return counts.pauseSeconds() * 1e3 >= Stall.MIN_MILLIS;
  }

  private boolean reachedRate(double ignoredSeconds) {
    double seconds = counts.planned() / Math.min(counts.confirmedRate(), counts.handledRate());
    return counts.isComplete()
        && counts.planned() >= KEPT_UP_SHARE * rate * (seconds - ignoredSeconds);
  }

  String verdict() {
    if (keptUp()) {
      return "kept up";
    }
    if (problems.containsKey(Event.Type.THROTTLED)
        || problems.containsKey(Event.Type.CONNECTION_BLOCKED)) {
      return "throttled";
    }
    if (problems.containsKey(Event.Type.CONNECTION_LOST)
        || problems.containsKey(Event.Type.NOT_CONFIRMED)) {
      return "failed";
    }
    return stalled() && reachedRate(counts.pauseSeconds()) ? "stalled" : "saturated";
  }

  /** Returns what a reader must know to judge the numbers. */
  List<String> notes() {
    List<String> notes = new ArrayList<>();
    if (stalled()) {
      notes.add("No message was handled for " + Durations.ofSeconds(counts.pauseSeconds()) + ".");
    }
    if (!reachedRate(0)) {
      notes.add(
          String.format(
              Locale.ROOT,
              "%,.0f messages per second were confirmed, and %,.0f handled.",
              counts.confirmedRate(),
              counts.handledRate()));
    }
    if (counts.handled() < counts.planned()) {
      notes.add(
          Html.count(counts.planned() - counts.handled())
              + " messages were not handled. They count with the time that they had waited, so the true latencies are higher.");
    }
    if (cpuLoad > BUSY_CPU) {
      notes.add(
          "The processors of the measuring machine were "
              + Math.round(100 * cpuLoad)
              + " % busy, which adds latency.");
    }
    notes.addAll(problems.values());
    return notes;
  }
}
