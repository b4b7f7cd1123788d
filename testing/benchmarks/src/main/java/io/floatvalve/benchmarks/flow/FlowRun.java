package io.floatvalve.benchmarks.flow;

import io.floatvalve.benchmarks.broker.Address;
import io.floatvalve.benchmarks.broker.Broker;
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
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.DoubleSupplier;
import org.jspecify.annotations.Nullable;

/** Consumes the messages of a case once, with one setting of the prefetch. */
final class FlowRun implements Closeable {
  private static final AtomicInteger QUEUES = new AtomicInteger();
  private static final Duration ROUND_TRIP_TIME = Duration.ofMillis(20);
  private static final int IDLE_MILLIS = 1_200;
  private static final int CHECK_MILLIS = 10;
  private static final double SAMPLE_SECONDS = 0.4;
  private static final double FINISH_SECONDS = 1.5;
  private static final double DRAIN_SECONDS = 30;

  private final FlowCase flowCase;
  private final Workload workload;
  private final int prefetch;
  private final Broker broker;
  private final String queueName = "flow-" + QUEUES.incrementAndGet();
  private final Broker.Queue queue;
  private final HandledMessages messages;
  private final Deque<Application> prepared = new ArrayDeque<>();
  private final List<Application> running = new ArrayList<>();
  private final Set<String> findings = new TreeSet<>();
  private Broker.@Nullable Detour detour;
  private int publishedBursts;
  private int held;
  private double elapsed;
  private double progress;

  FlowRun(FlowCase flowCase, int prefetch, Broker broker) throws Exception {
    this.flowCase = flowCase;
    this.workload = flowCase.workload();
    this.prefetch = prefetch;
    this.broker = broker;
    this.queue = broker.createQueue(queueName, flowCase.source().settings(flowCase.handler()));
    this.messages = new HandledMessages(flowCase);
  }

  /** Fills the queue and creates the clients, which is not measured. */
  void prepare() throws Exception {
    publishBurst();
    Situation situation = flowCase.situation();
    if (situation.needsProxy()) {
      Duration time = situation == Situation.ROUND_TRIP ? ROUND_TRIP_TIME : Duration.ZERO;
      detour = broker.openDetour().withRoundTrip(time);
    }
    prepared.add(connect());
    if (situation == Situation.RESTART || situation == Situation.SECOND_CONSUMER) {
      prepared.add(connect());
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
        if (Objects.requireNonNull(detour).proxy().cut(FaultProxy.Cut.RESET) == 0) {
          throw new IllegalStateException("The consumer has no connection through the proxy");
        }
      }
    }
  }

  /**
   * Accounts for the messages that the measurement did not wait for. If the consumer is too slow
   * for that, another one reads them, without checking the order.
   */
  Result verify() throws Exception {
    while (publishedBursts < workload.bursts()) {
      publishBurst();
    }
    if (!awaitAll(FINISH_SECONDS)) {
      messages.stopCheckingOrder();
      stopRunning();
      try (Application drain = connect()) {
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
    int end = workload.startOf(publishedBursts + 1);
    for (int number = workload.startOf(publishedBursts); number < end; number++) {
      Job job = workload.jobs().get(number);
      queue.publish(job.keyName(), job.payload(number));
    }
    queue.awaitConfirms();
    publishedBursts++;
  }

  private Application connect() {
    Address address = detour == null ? broker.address() : detour.address();
    return new Application(flowCase, address, queueName, messages);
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
    try (queue) {
      prepared.forEach(Application::close);
      stopRunning();
    } finally {
      if (detour != null) {
        detour.close().run();
      }
    }
  }
}
