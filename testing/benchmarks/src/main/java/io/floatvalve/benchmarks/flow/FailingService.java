package io.floatvalve.benchmarks.flow;

import io.floatvalve.benchmarks.flow.OutageCase.Fault;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * The service of an {@link OutageCase}, which counts the calls for the backlog. Its time begins
 * with the first call.
 */
final class FailingService {
  static final class Refusal extends RuntimeException {
    private static final long serialVersionUID = 1;
  }

  /** The time until the quota is renewed, rounded up to whole seconds as in HTTP. */
  static final Duration RETRY_AFTER = Duration.ofSeconds(1);

  private static final int HANG_FROM_SECOND = 3;
  private static final int MAX_HANG_SECONDS = 30;

  private final OutageCase plan;
  private final BitSet stored = new BitSet();
  private final Random random = new Random(1);
  private final CountDownLatch allButOneStored;

  /** When the first call for each message of the backlog succeeded, in ascending order. */
  private final List<Double> servedSeconds = new ArrayList<>();

  private long upNanos;
  private int calls;
  private int refused;
  private int running;
  private long quotaSecond;
  private int quotaUsed;
  private boolean hasHung;
  private double fullSpeedSeconds = Double.NaN;

  FailingService(OutageCase plan) {
    this.plan = plan;
    allButOneStored = new CountDownLatch(plan.messages() - 1);
  }

  void call(String text) {
    int message = Integer.parseInt(text);
    if (!plan.needsCall(message)) {
      store(message);
      return;
    }
    try {
      serve(message);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException("The call was interrupted", e);
    }
  }

  private void serve(int message) throws InterruptedException {
    if (hangs()) {
      allButOneStored.await(MAX_HANG_SECONDS, TimeUnit.SECONDS);
    }
    boolean admitted = admit(message);
    if (admitted || plan.fault() == Fault.OVERLOAD_WITH_SLOW_REFUSALS) {
      Thread.sleep(OutageCase.CALL_MILLIS);
    }
    if (!admitted) {
      throw new Refusal();
    }
    end(message);
  }

  private synchronized boolean hangs() {
    boolean hangs =
        plan.fault() == Fault.DOWN_AND_ONE_CALL_HANGS
            && !hasHung
            && calls > 0
            && secondsUp() + plan.downSeconds() >= HANG_FROM_SECOND;
    hasHung |= hangs;
    return hangs;
  }

  private synchronized boolean admit(int message) {
    if (calls == 0) {
      upNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(plan.downSeconds());
    }
    if (message < plan.messages()) {
      calls++;
    }
    if (secondsUp() < 0 || running == plan.callsAtOnce() || fails(message)) {
      refused++;
      return false;
    }
    if (++running == plan.callsAtOnce() && Double.isNaN(fullSpeedSeconds)) {
      fullSpeedSeconds = secondsUp();
    }
    return true;
  }

  private boolean fails(int message) {
    return switch (plan.fault()) {
      case EVERY_FIFTH -> calls % 5 == 0;
      case RANDOM_FIFTH -> random.nextInt(5) == 0;
      case RANDOM_TWENTIETH -> random.nextInt(20) == 0;
      default -> plan.isBad(message) || (plan.hasQuota() && !useQuota());
    };
  }

  private boolean useQuota() {
    long second = (long) secondsUp();
    quotaUsed = second == quotaSecond ? quotaUsed + 1 : 1;
    quotaSecond = second;
    return quotaUsed <= OutageCase.QUOTA_PER_SECOND;
  }

  private synchronized void end(int message) {
    running--;
    if (store(message) && message < plan.messages()) {
      servedSeconds.add(secondsUp());
      allButOneStored.countDown();
    }
  }

  /** Returns whether the message is new. */
  private synchronized boolean store(int message) {
    boolean isNew = !stored.get(message);
    stored.set(message);
    return isNew;
  }

  private double secondsUp() {
    return (System.nanoTime() - upNanos) / 1e9;
  }

  synchronized int stored() {
    return stored.cardinality();
  }

  /** Returns the columns from "refused calls" to "capacity used". */
  synchronized String columns() {
    return String.format(
        Locale.ROOT,
        "%d (%.1f %%) | %s | %.2f (%.2f)",
        refused,
        100.0 * refused / calls,
        Double.isNaN(fullSpeedSeconds)
            ? "–"
            : String.format(Locale.ROOT, "%.1f s", fullSpeedSeconds),
        capacityUsed(servedSeconds.size()),
        capacityUsed(servedSeconds.size() * 9 / 10));
  }

  private double capacityUsed(int served) {
    return served == 0 ? 0 : served / plan.capacity(servedSeconds.get(served - 1));
  }
}
