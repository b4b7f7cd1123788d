package io.floatvalve.cli.internal.series;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.function.ToDoubleFunction;
import java.util.stream.LongStream;
import org.HdrHistogram.HistogramIterationValue;

/**
 * Keeps the highest latency of a series over time, so that the diagnosis can tell when it was slow.
 * For calls and confirms, it also keeps their number, their mean and their spread.
 *
 * <p>Its steps are much shorter than the periods of the charts. A step is one second, and doubles
 * whenever the log would need more than 8,192 steps. So a log of one day has steps of 16 seconds.
 */
final class Timeline {
  private static final int MAX_STEPS = 8192;

  record Step(Span span, double maxMillis) {
    /** A latency is recorded at its end, so the slowest message may have begun before the step. */
    Span wholeWait() {
      return new Span(span.start() - maxMillis / 1e3, span.end());
    }

    /** Returns whether the slowest message spent at least half of its wait in that time. */
    boolean waitedMostlyIn(Span time) {
      return time.sharedSeconds(wholeWait()) * 1e3 >= maxMillis / 2;
    }
  }

  private final boolean countsMessages;

  // The arrays are rings, with the number of a step since the time 0 as its index.
  private float[] maxMillis = new float[MAX_STEPS];
  private float[] messages; // how many were in the stage at once
  private float[] finished;
  private float[] squares; // the sum of the squared milliseconds
  private double width = 1;
  private Span span = Span.NEVER;

  /** Counts and means need a pass through each histogram, so they are optional. */
  Timeline(boolean countsMessages) {
    this.countsMessages = countsMessages;
    messages = new float[countsMessages ? MAX_STEPS : 0];
    finished = new float[messages.length];
    squares = new float[messages.length];
  }

  void add(Interval interval) {
    Span added = interval.span();
    Span all = span.including(added);
    while (last(all) - first(all) >= MAX_STEPS) {
      joinSteps();
    }
    span = all;
    double millisPerValue = interval.nanosPerValue() / 1e6;
    float max = (float) (interval.values().getMaxValue() * millisPerValue);
    double secondsInStage = 0;
    double squared = 0;
    if (countsMessages) {
      for (HistogramIterationValue each : interval.values().recordedValues()) {
        double millis =
            interval.values().medianEquivalentValue(each.getValueIteratedTo()) * millisPerValue;
        secondsInStage += each.getCountAtValueIteratedTo() * millis / 1e3;
        squared += each.getCountAtValueIteratedTo() * millis * millis;
      }
    }
    for (long step = first(added); step <= last(added); step++) {
      maxMillis[slot(step)] = Math.max(maxMillis[slot(step)], max);
      if (countsMessages) {
        double share = added.sharedSeconds(spanOf(step)) / added.seconds();
        messages[slot(step)] += (float) (share * secondsInStage / width);
        squares[slot(step)] += (float) (share * squared);
        finished[slot(step)] += (float) (share * interval.values().getTotalCount());
      }
    }
  }

  private void joinSteps() {
    float[] joinedMax = new float[MAX_STEPS];
    float[] joinedMessages = new float[messages.length];
    float[] joinedSquares = new float[messages.length];
    float[] joinedFinished = new float[messages.length];
    for (long step : stepsOf(span).toArray()) {
      int joined = slot(step >> 1);
      joinedMax[joined] = Math.max(joinedMax[joined], maxMillis[slot(step)]);
      if (countsMessages) {
        joinedMessages[joined] += messages[slot(step)] / 2;
        joinedSquares[joined] += squares[slot(step)];
        joinedFinished[joined] += finished[slot(step)];
      }
    }
    maxMillis = joinedMax;
    messages = joinedMessages;
    finished = joinedFinished;
    squares = joinedSquares;
    width *= 2;
  }

  /** Returns the steps that have latencies, in the order of time. */
  List<Step> steps() {
    return steps(span);
  }

  /** Returns ten times the usual maximum of a step. */
  static double unusualMillis(List<Step> steps) {
    // The lower quartile is still usual if a report is cut closely around an incident.
    return 10 * quantile(steps, Step::maxMillis, 0.25);
  }

  /** Returns the value below which this share of the steps lies, or 0 if there are none. */
  static double quantile(List<Step> steps, ToDoubleFunction<Step> value, double share) {
    long below = (long) (share * steps.size());
    return steps.stream().mapToDouble(value).sorted().skip(below).findFirst().orElse(0);
  }

  /** Returns whether more than half of the steps meet the condition. */
  static boolean most(List<Step> steps, Predicate<Step> condition) {
    return 2 * steps.stream().filter(condition).count() > steps.size();
  }

  /** Returns the times without latencies, from the first latency until {@code end}. */
  List<Span> gaps(double end) {
    List<Span> gaps = new ArrayList<>();
    double covered = Double.POSITIVE_INFINITY;
    for (Step step : steps()) {
      gaps.add(new Span(covered, step.span().start()));
      covered = step.span().end();
    }
    gaps.add(new Span(covered, end));
    gaps.removeIf(gap -> gap.seconds() <= 0);
    return gaps;
  }

  private Span spanOf(long step) {
    return new Span(Math.max(span.start(), step * width), Math.min(span.end(), (step + 1) * width));
  }

  double maxMillis(Span during) {
    return stepsOf(during).mapToDouble(step -> maxMillis[slot(step)]).max().orElse(0);
  }

  /** Returns how many messages were in the stage at once in the busiest step (Little's law). */
  double messagesInStage(Span during) {
    return stepsOf(during)
        .mapToDouble(step -> messages[slot(step)] * width / spanOf(step).seconds())
        .max()
        .orElse(0);
  }

  /** Returns how many messages have finished the stage. */
  double count(Span during) {
    return stepsOf(during).mapToDouble(step -> finished[slot(step)]).sum();
  }

  /** Returns NaN for a time without latencies. */
  double meanMillis(Span during) {
    return 1e3
        * width
        * stepsOf(during).mapToDouble(step -> messages[slot(step)]).sum()
        / count(during);
  }

  /** Returns the standard deviation of single latencies. */
  double deviationMillis(Span during) {
    double mean = stepsOf(during).mapToDouble(step -> squares[slot(step)]).sum() / count(during);
    return Math.sqrt(Math.max(0, mean - Math.pow(meanMillis(during), 2)));
  }

  /** Returns the time of up to this many steps that ends where {@code time} begins. */
  Span before(Span time, int steps) {
    return new Span(Math.max(span.start(), (first(time) - steps) * width), first(time) * width);
  }

  /** Returns the times in which steps meet a condition, except for at most three in a row. */
  List<Span> timesOf(Predicate<Step> condition) {
    List<Span> times = new ArrayList<>();
    int others = MAX_STEPS;
    for (Step step : steps()) {
      if (condition.test(step)) {
        times.add(others > 3 ? step.span() : times.remove(times.size() - 1).including(step.span()));
        others = 0;
      } else {
        others++;
      }
    }
    return times;
  }

  /** Returns the steps with latencies that overlap this time. */
  List<Step> steps(Span during) {
    return stepsOf(during)
        .filter(step -> maxMillis[slot(step)] > 0)
        .mapToObj(step -> new Step(spanOf(step), maxMillis[slot(step)]))
        .toList();
  }

  private LongStream stepsOf(Span during) {
    return during.overlaps(span)
        ? LongStream.rangeClosed(
            Math.max(first(during), first(span)), Math.min(last(during), last(span)))
        : LongStream.empty();
  }

  private long first(Span of) {
    return (long) Math.floor(of.start() / width);
  }

  private long last(Span of) {
    return (long) Math.ceil(of.end() / width) - 1;
  }

  private static int slot(long step) {
    return Math.floorMod(step, MAX_STEPS);
  }
}
