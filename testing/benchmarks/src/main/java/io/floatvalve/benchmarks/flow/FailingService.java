package io.floatvalve.benchmarks.flow;

import java.util.BitSet;
import java.util.Locale;
import java.util.Random;

/**
 * The service of an {@link OutageCase}, which counts its calls. Its time begins with the first
 * call.
 */
final class FailingService {
  static final class Refusal extends RuntimeException {
    private static final long serialVersionUID = 1;
  }

  private final OutageCase plan;
  private final BitSet stored = new BitSet();
  private final Random random = new Random(1);
  private long upNanos;
  private int calls;
  private int refused;
  private int running;
  private double fullSpeedSeconds = Double.NaN;
  private double halfSeconds;
  private double lastSeconds;

  FailingService(OutageCase plan) {
    this.plan = plan;
  }

  void call(String text) {
    int message = Integer.parseInt(text);
    begin(message);
    try {
      Thread.sleep(OutageCase.CALL_MILLIS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    end(message);
  }

  private synchronized void begin(int message) {
    if (calls++ == 0) {
      upNanos = System.nanoTime() + plan.downSeconds() * 1_000_000_000L;
    }
    if (secondsUp() < 0
        || running == plan.callsAtOnce()
        || plan.isBad(message)
        || (plan.fault() == OutageCase.Fault.RANDOM && random.nextInt(20) == 0)) {
      refused++;
      throw new Refusal();
    }
    if (++running == plan.callsAtOnce() && Double.isNaN(fullSpeedSeconds)) {
      fullSpeedSeconds = secondsUp();
    }
  }

  private synchronized void end(int message) {
    running--;
    stored.set(message);
    lastSeconds = secondsUp();
    if (2L * stored() <= plan.goodMessages()) {
      halfSeconds = lastSeconds;
    }
  }

  private double secondsUp() {
    return (System.nanoTime() - upNanos) / 1e9;
  }

  synchronized int stored() {
    return stored.cardinality();
  }

  /** Returns the columns from "stored" to "capacity used". */
  synchronized String columns() {
    double idealSeconds = stored() * (OutageCase.CALL_MILLIS / 1e3) / plan.callsAtOnce();
    return String.format(
        Locale.ROOT,
        "%d of %d | %d (%.1f %%) | %.1f s | %.2f (%.2f)",
        stored(),
        plan.goodMessages(),
        refused,
        100.0 * refused / calls,
        fullSpeedSeconds,
        idealSeconds / lastSeconds,
        idealSeconds * plan.goodMessages() / stored() / 2 / halfSeconds);
  }
}
