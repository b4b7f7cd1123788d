package io.floatvalve.benchmarks.flow;

import io.floatvalve.testkit.FaultProxy;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.DoubleSupplier;
import org.jspecify.annotations.Nullable;

/** Consumes the messages of a case once, with one setting of the prefetch. */
final class FlowRun implements Closeable {
  private static final Duration HALF_ROUND_TRIP = Duration.ofMillis(10);
  private static final int IDLE_MILLIS = 1_200;
  private static final int CHECK_MILLIS = 10;
  private static final double SAMPLE_SECONDS = 0.4;
  private static final double FINISH_SECONDS = 1.5;
  private static final double DRAIN_SECONDS = 30;

  private final FlowCase flowCase;
  private final Workload workload;
  private final int prefetch;
  private final Backlog backlog;
  private final HandledMessages messages;
  private final Deque<Application> prepared = new ArrayDeque<>();
  private final List<Application> running = new ArrayList<>();
  private final Set<String> findings = new TreeSet<>();
  private @Nullable FaultProxy proxy;
  private int publishedBursts;
  private int held;
  private double elapsed;
  private double progress;

  FlowRun(FlowCase flowCase, int prefetch, Backlog backlog) {
    this.flowCase = flowCase;
    this.workload = flowCase.workload();
    this.prefetch = prefetch;
    this.backlog = backlog;
    this.messages = new HandledMessages(flowCase);
  }

  /** Fills the queue and creates the clients, which is not measured. */
  void prepare() throws Exception {
    publishBurst();
    Situation situation = flowCase.situation();
    if (situation.needsProxy()) {
      Duration delay = situation == Situation.ROUND_TRIP ? HALF_ROUND_TRIP : Duration.ZERO;
      proxy =
          backlog
              .openProxy()
              .delay(FaultProxy.Direction.TO_BROKER, delay)
              .delay(FaultProxy.Direction.FROM_BROKER, delay);
    }
    prepared.add(new Application(flowCase, backlog, messages));
    if (situation == Situation.RESTART || situation == Situation.SECOND_CONSUMER) {
      prepared.add(new Application(flowCase, backlog, messages));
    }
  }

  /**
   * Measures from the return of {@code start}, without the idle time between bursts. Returns the
   * seconds, or infinity if the run was cut off.
   */
  double measure(DoubleSupplier limitSeconds) throws Exception {
    int total = workload.timedIn(workload.bursts());
    startNext();
    boolean inTime = awaitTimed((int) (total * Situation.AFTER), now(), limitSeconds);
    if (inTime) {
      double since = now();
      causeSituation();
      inTime = awaitTimed(workload.timedIn(1), since, limitSeconds);
    }
    while (inTime && publishedBursts < workload.bursts()) {
      Thread.sleep(IDLE_MILLIS);
      double since = now();
      publishBurst();
      inTime = awaitTimed(workload.timedIn(publishedBursts), since, limitSeconds);
    }
    progress = (double) messages.timed() / total;
    messages.endMeasurement();
    return inTime ? elapsed : Double.POSITIVE_INFINITY;
  }

  private boolean awaitTimed(int count, double since, DoubleSupplier limitSeconds)
      throws InterruptedException {
    double sampled = since;
    while (messages.timed() < count && elapsed + now() - since < limitSeconds.getAsDouble()) {
      if (now() - sampled > SAMPLE_SECONDS) {
        sample();
        sampled = now();
      }
      Thread.sleep(CHECK_MILLIS);
    }
    elapsed += now() - since;
    return messages.timed() >= count;
  }

  private void sample() {
    for (Application each : running) {
      held = Math.max(held, each.held());
      findings.addAll(each.findings());
    }
  }

  private void causeSituation() {
    switch (flowCase.situation()) {
      case FIRST_START, ROUND_TRIP -> {}
      case SECOND_CONSUMER -> startNext();
      case RESTART -> {
        stopRunning();
        startNext();
      }
      case LOST_CONNECTION -> {
        if (Objects.requireNonNull(proxy).cut(FaultProxy.Cut.RESET) == 0) {
          throw new IllegalStateException("The consumer has no connection through the proxy");
        }
      }
    }
  }

  /**
   * Accounts for the messages that the measurement did not wait for. If the consumer is too slow
   * for that, another one reads them.
   */
  Result verify() throws Exception {
    while (publishedBursts < workload.bursts()) {
      publishBurst();
    }
    if (!awaitAll(FINISH_SECONDS)) {
      messages.stopCheckingOrder();
      stopRunning();
      try (Application drain = new Application(flowCase, backlog, messages)) {
        drain.startDraining();
        awaitAll(DRAIN_SECONDS);
      }
    }
    return new Result(
        elapsed, progress, held, messages.repeated(), findings, messages.violations());
  }

  private boolean awaitAll(double seconds) throws InterruptedException {
    double end = now() + seconds;
    while (messages.missing() > 0 && now() < end) {
      Thread.sleep(CHECK_MILLIS);
    }
    return messages.missing() == 0;
  }

  private void publishBurst() throws Exception {
    backlog.publish(workload.startOf(publishedBursts), workload.startOf(publishedBursts + 1));
    publishedBursts++;
  }

  private void startNext() {
    Application next = prepared.remove();
    running.add(next);
    next.start(prefetch);
  }

  private void stopRunning() {
    running.forEach(Application::close);
    running.clear();
  }

  private static double now() {
    return System.nanoTime() / 1e9;
  }

  @Override
  public void close() throws IOException {
    try (backlog) {
      prepared.forEach(Application::close);
      stopRunning();
    }
  }
}
