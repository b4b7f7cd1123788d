package io.floatvalve.cli.internal.series;

import io.floatvalve.Latency.Stage;

/** The timelines of one log, or of all logs together. */
public interface Timelines {
  /** Returns an empty timeline if there is no such series. */
  Timeline timeline(SeriesName name);

  /** Returns the number of a consumer's calls, or of a publisher's outcomes. */
  default double attempts(SeriesName owner, Span time) {
    return owner.isOfPublisher()
        ? timeline(owner.with(Stage.PUBLISH)).count(time) + timeline(owner.failures()).count(time)
        : timeline(owner.with(Stage.HANDLER)).count(time);
  }
}
