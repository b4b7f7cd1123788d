package io.floatvalve.simulation;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.simulation.broker.Instance;
import io.floatvalve.simulation.broker.SimulatedBroker;
import io.floatvalve.simulation.time.World;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;

/**
 * An application, its settings and its faults, all drawn from a seed. It is judged by the promises
 * of the manual.
 */
abstract class RandomSetUp {
  /** How late something may be, because the world delays threads. */
  static final double SLACK = 0.5;

  final SimulatedBroker broker = new SimulatedBroker();
  final SplittableRandom random;
  private final List<String> story = new ArrayList<>();
  final long seed;
  private AssertionError broken;

  /** False if the set-up has turned out to be one for which the manual promises nothing. */
  boolean judged = true;

  RandomSetUp(long seed) {
    this.seed = seed;
    random = new SplittableRandom(~seed); // the world draws other numbers from the same seed
  }

  /** Runs the set-up of a seed, and returns a hash of which thread ran when. */
  static long run(long seed) {
    return of(seed).run();
  }

  final long run() {
    try {
      return World.run(seed, chanceOfDelays(), timeLimit(), this::runAndClose);
    } catch (Throwable e) {
      Throwable first = broken == null ? e : broken;
      throw new AssertionError(
          "%s%n  Set-up: %s%n  Repeat it with: testing/simulation/search %s%d"
              .formatted(first.getMessage(), String.join("; ", story), searchOption(), seed),
          first);
    }
  }

  /** Even seeds publish, some of them with many threads, and odd ones consume. */
  static RandomSetUp of(long seed) {
    if (seed % 8 == 0) {
      return new RandomStopping(seed);
    }
    return seed % 2 == 0 ? new RandomPublishing(seed) : new RandomConsuming(seed);
  }

  /** Returns what precedes the seed in the arguments of the script {@code search}. */
  String searchOption() {
    return "";
  }

  Duration timeLimit() {
    return Time.LIMIT;
  }

  double chanceOfDelays() {
    return oneOf(0.005, 0.03, 0.2);
  }

  private void runAndClose() throws InterruptedException {
    play();
    broker.close();
    if (broken != null) {
      throw broken;
    }
  }

  abstract void play() throws InterruptedException;

  /** Does not throw, because the engine would catch that in a handler or callback. */
  final void require(boolean kept, String promise) {
    if (!kept && broken == null) {
      broken = new AssertionError("Broken at %.3f s: %s".formatted(Time.now(), promise));
    }
  }

  final boolean closeInTime(Instance instance, double timeout) {
    double start = Time.now();
    happens("close within " + timeout);
    boolean complete = instance.close(Time.seconds(timeout));
    require(Time.now() - start < timeout + 2 + SLACK, "close() returns in time");
    return complete;
  }

  // --- drawing, with a record for the report of a failure ---

  final boolean draw(String setting, int oneIn) {
    boolean on = random.nextInt(oneIn) == 0;
    if (on) {
      story.add(setting);
    }
    return on;
  }

  /**
   * Sets a time that is shorter or longer than the default consumer timeout, or leaves the default
   * of one day if the consumer has one.
   */
  final void drawMaxOutage(ConsumerBuilder<?> builder, boolean ordered, double atLeast) {
    if (ordered || seed % 2 == 1) {
      double minutes = seed % 4 < 2 ? 20 : 100;
      builder.maxOutage(Time.seconds(note("maxOutage in s", atLeast + 60 * minutes)));
    }
  }

  @SafeVarargs
  final <T> T oneOf(T... values) {
    return values[random.nextInt(values.length)];
  }

  final <T> T note(String setting, T value) {
    story.add(setting + " " + value);
    return value;
  }

  final void happens(String event) {
    story.add("at " + Math.round(Time.now() * 1e3) + " ms " + event);
  }

  final double happens(String event, double seconds) {
    happens(event + " for " + seconds);
    return seconds;
  }
}
