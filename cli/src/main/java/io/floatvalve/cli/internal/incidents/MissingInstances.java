package io.floatvalve.cli.internal.incidents;

import io.floatvalve.cli.internal.series.Recording;
import io.floatvalve.cli.internal.series.SeriesName;
import io.floatvalve.cli.internal.series.Span;
import io.floatvalve.cli.internal.series.Timeline;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;

/**
 * A part of an incident in which fewer instances were running than in the minutes before it.
 *
 * @param time from the first to the last moment at which only {@code running} were left
 */
record MissingInstances(SeriesName work, int running, int usual, Span before, Span time) {
  private static final int MOMENTS = 40;
  private static final double BEFORE_SECONDS = 300;

  static Optional<MissingInstances> during(Instances instances, Incident incident) {
    SeriesName work = incident.owner().work();
    Span known = instances.loggedTime(work);
    Span span = incident.span().within(known);
    Span before = new Span(span.start() - BEFORE_SECONDS, span.start()).within(known);
    if (span.seconds() <= 0 || before.seconds() <= 0) {
      return Optional.empty();
    }
    // Quantiles ignore the moments of a deployment in which there is one more, or one fewer.
    int usual = count(instances, work, before, MOMENTS / 2);
    int running = count(instances, work, span, MOMENTS / 8);
    if (running >= usual) {
      return Optional.empty();
    }
    return moments(span).stream()
        .filter(moment -> instances.runningAt(work, moment).size() <= running)
        .map(moment -> new Span(moment, moment))
        .reduce(Span::including)
        .map(time -> new MissingInstances(work, running, usual, before, time));
  }

  private static int count(Instances instances, SeriesName work, Span time, int rank) {
    return moments(time).stream()
        .map(moment -> instances.runningAt(work, moment).size())
        .sorted()
        .toList()
        .get(rank);
  }

  /** Returns moments that are spread evenly over this time. */
  static List<Double> moments(Span time) {
    return IntStream.range(0, MOMENTS)
        .mapToObj(i -> time.start() + (i + 0.5) * time.seconds() / MOMENTS)
        .toList();
  }

  /** If the others handled more than all did before, there were more messages too. */
  boolean loweredTheRate(Recording run) {
    Timeline calls = run.timeline(work);
    Span earlier = before.within(calls.span());
    return running > 0
        && (earlier.seconds() <= 0
            || calls.count(time) / time.seconds()
                <= 1.1 * calls.count(earlier) / earlier.seconds());
  }

  String describe() {
    return running == 0
        ? "no instance was running"
        : "only %d of %d instances %s running"
            .formatted(running, usual, running == 1 ? "was" : "were");
  }
}
