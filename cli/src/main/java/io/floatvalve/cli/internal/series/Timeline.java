package io.floatvalve.cli.internal.series;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.function.ToDoubleFunction;
import java.util.stream.LongStream;

/**
 * Keeps the {@link Totals} of a series over time, so that the diagnosis can tell when it was slow.
 *
 * <p>Its steps are much shorter than the periods of the charts. A step is one second, and doubles
 * whenever the log would need more than 8,192 steps. So a log of one day has steps of 16 seconds.
 */
public final class Timeline {
  static final int MAX_STEPS = 8192;
  public static final Timeline EMPTY = new Timeline(false, 1);

  public record Step(Span span, double maxMillis) {
    /** A latency is recorded at its end, so the slowest message may have begun before the step. */
    public Span wholeWait() {
      return new Span(span.start() - maxMillis / 1e3, span.end());
    }

    /** Returns whether the slowest message spent at least half of its wait in that time. */
    public boolean waitedMostlyIn(Span time) {
      return time.sharedSeconds(wholeWait()) * 1e3 >= maxMillis / 2;
    }
  }

  private final int fields; // of a step: the maximum, the count, and perhaps the two sums

  // A ring, with the number of a step since the time 0 as its index. It grows up to the capacity.
  private float[] values = {};
  private int slots; // a power of two
  private int capacity;
  private double width = 1;
  private Span span = Span.NEVER;

  Timeline(boolean withSums, int capacity) {
    this.fields = withSums ? 4 : 2;
    this.capacity = capacity;
  }

  void add(Span interval, Totals totals) {
    fit(span.including(interval), capacity);
    for (long step = first(interval); step <= last(interval); step++) {
      add(step, totals.times(interval.sharedSeconds(spanOf(step)) / interval.seconds()));
    }
  }

  private void add(long step, Totals totals) {
    int slot = slot(step);
    values[slot] = Math.max(values[slot], (float) totals.max());
    values[slot + 1] += (float) totals.count();
    if (fields == 4) {
      values[slot + 2] += (float) totals.sum();
      values[slot + 3] += (float) totals.squares();
    }
  }

  private Totals get(long step) {
    int slot = slot(step);
    return fields == 4
        ? new Totals(values[slot + 1], values[slot + 2], values[slot + 3], values[slot])
        : new Totals(values[slot + 1], 0, 0, values[slot]);
  }

  void limitSteps(int steps) {
    fit(span, steps);
  }

  /** Makes space for this time, and joins steps until it needs no more than this many. */
  private void fit(Span all, int steps) {
    capacity = steps;
    if (slots > steps || last(all) - first(all) >= slots) {
      long first = first(span);
      List<Totals> earlier = stepsOf(span).mapToObj(this::get).toList();
      int doublings = 0;
      for (; last(all) - first(all) >= steps; doublings++) {
        width *= 2;
      }
      allocate((int) (last(all) - first(all) + 1));
      for (int i = 0; i < earlier.size(); i++) {
        add((first + i) >> doublings, earlier.get(i));
      }
    }
    span = all;
  }

  private void allocate(int steps) {
    slots = Integer.highestOneBit(2 * steps - 1);
    values = new float[fields * slots];
  }

  /** Returns the counts that remain without a subset. The maxima are still those of the whole. */
  public Timeline without(Timeline subset) {
    if (subset == EMPTY || this == EMPTY) {
      return this;
    }
    Timeline rest = new Timeline(false, capacity);
    rest.allocate(slots);
    rest.span = span;
    rest.width = width;
    for (long step = first(span); step <= last(span); step++) {
      Totals all = get(step);
      double share = 1 - subset.count(spanOf(step)) / all.count();
      if (share > 1e-4) { // less is a rounding error
        rest.add(step, all.times(share));
      }
    }
    return rest;
  }

  public Span span() {
    return span;
  }

  public double stepSeconds() {
    return width;
  }

  /** Returns the steps that have latencies, in the order of time. */
  public List<Step> steps() {
    return steps(span);
  }

  /** Returns ten times the usual maximum of a step. */
  public static double unusualMillis(List<Step> steps) {
    // The lower quartile is still usual if a report is cut closely around an incident.
    return 10 * quantile(steps, Step::maxMillis, 0.25);
  }

  /** Returns the maximum that a tenth of the steps reach, apart from those of this time. */
  public double usualMaxApartFrom(Span time) {
    List<Step> near = steps(time.widenedBy(300 * width));
    List<Step> others =
        (near.size() < 100 ? steps() : near)
            .stream().filter(step -> !step.span().overlaps(time)).toList();
    return quantile(others, Step::maxMillis, 0.9);
  }

  /** Returns the value below which this share of the steps lies, or 0 if there are none. */
  public static double quantile(List<Step> steps, ToDoubleFunction<Step> value, double share) {
    long below = (long) (share * steps.size());
    return steps.stream().mapToDouble(value).sorted().skip(below).findFirst().orElse(0);
  }

  /** Returns whether more than half of the steps meet the condition. */
  public static boolean most(List<Step> steps, Predicate<Step> condition) {
    return 2 * steps.stream().filter(condition).count() > steps.size();
  }

  /** Returns the times without latencies, from the first latency until {@code end}. */
  public List<Span> gaps(double end) {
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

  /** A step that lies partly in this time counts with that part. */
  public Totals totals(Span during) {
    Totals sum = Totals.NONE;
    if (during.overlaps(span)) {
      Span part = during.within(span);
      for (long step = first(part); step <= last(part); step++) {
        Span time = spanOf(step);
        sum = sum.plus(get(step).times(part.sharedSeconds(time) / time.seconds()));
      }
    }
    return sum;
  }

  public double maxMillis(Span during) {
    return totals(during).max();
  }

  /** Returns how many messages were in the stage at once in the busiest step (Little's law). */
  public double messagesInStage(Span during) {
    return stepsOf(during)
        .mapToDouble(step -> get(step).sum() / 1e3 / spanOf(step).seconds())
        .max()
        .orElse(0);
  }

  /** Returns how many messages have finished the stage. */
  public double count(Span during) {
    return totals(during).count();
  }

  /** Returns how many messages this time would have had at the rate of the 5 minutes before. */
  public double expectedCount(Span time) {
    return expectedCount(time, 300);
  }

  public double expectedCount(Span time, double secondsBefore) {
    Span earlier = before(time, (int) Math.ceil(secondsBefore / width));
    return earlier.seconds() > 0 ? time.seconds() * count(earlier) / earlier.seconds() : 0;
  }

  /** Returns NaN for a time without latencies. */
  public double meanMillis(Span during) {
    return totals(during).mean();
  }

  /** Returns whether messages finished at least twice as often in this time as before it. */
  public boolean isBurst(Span time) {
    Span earlier = before(time, 60);
    return earlier.seconds() > 0
        && count(time) / time.seconds() >= 2 * count(earlier) / earlier.seconds();
  }

  /** Returns the time of up to this many steps that ends where {@code time} begins. */
  public Span before(Span time, int steps) {
    return new Span(Math.max(span.start(), (first(time) - steps) * width), first(time) * width);
  }

  /** Returns the steps with latencies that overlap this time. */
  public List<Step> steps(Span during) {
    return stepsOf(during)
        .filter(step -> values[slot(step) + 1] > 0)
        .mapToObj(step -> new Step(spanOf(step), values[slot(step)]))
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

  private int slot(long step) {
    return fields * (int) (step & (slots - 1));
  }
}
