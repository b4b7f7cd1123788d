package io.floatvalve.simulation.against;

import io.floatvalve.Message;
import io.floatvalve.PublishException;
import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import io.floatvalve.RateLimit;
import io.floatvalve.simulation.Time;
import io.floatvalve.simulation.broker.Instance;
import io.floatvalve.simulation.broker.SimulatedBroker;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.stream.IntStream;

/** A publisher with default settings, which one or more threads call at the drawn times. */
final class DrawnPublisher extends DrawnService {
  private enum Incident {
    NONE,
    LOST_CONNECTION,
    STALLED_NETWORK,
    SLOW_CONFIRMS,
    QUOTA,
    FULL_QUEUE,
    RESTART
  }

  private final SimulatedBroker.Style style = oneOf(SimulatedBroker.Style.values());
  private final boolean waits = random.nextBoolean();
  private final int threads = waits ? oneOf(1, 16, 64) : oneOf(1, 4);
  private final Incident incident =
      random.nextInt(3) == 0 ? Incident.NONE : oneOf(Incident.values());
  private final double incidentSeconds = oneOf(1.0, 8.0, 45.0);

  private final BitSet confirmed = new BitSet();
  private final double[] confirmTimes = new double[MESSAGES];
  private final Limit.Use use = new Limit.Use(limit);
  private Instance instance;
  private Publisher<byte[]> publisher;
  private int outcomes;

  DrawnPublisher(long seed) {
    super(seed, 2.0, 20.0, 200.0, 2_000.0);
  }

  @Override
  void play() throws InterruptedException {
    broker.style(style);
    startInstance();
    started = true;
    List<Thread> callers = new ArrayList<>();
    for (int i = 0; i < threads; i++) {
      int first = i;
      callers.add(Time.inBackground(() -> publishFrom(first)));
    }
    causeIncidentOrWatch();
    Time.within(steadyTime(MESSAGES - 1) + PATIENCE - Time.now(), () -> outcomes == MESSAGES);
    recordFigures();
    instance.close(Duration.ZERO);
    for (Thread each : callers) {
      each.join();
    }
  }

  private void startInstance() {
    RateLimit[] limits = limit.create();
    instance = broker.connect();
    instance.network.setRoundTrip(roundTrip);
    publisher = instance.publisher("q").rateLimit(limits).open();
  }

  private void causeIncidentOrWatch() {
    if (incident == Incident.NONE) {
      watchHealth(List.of(instance));
    }
    sleepUntil(steadyTime(MESSAGES / 4));
    switch (incident) {
      case NONE -> {}
      case LOST_CONNECTION -> instance.network.cut(incidentSeconds);
      case STALLED_NETWORK -> instance.network.stall(incidentSeconds);
      case SLOW_CONFIRMS -> broker.delayConfirms(incidentSeconds / 4);
      case QUOTA -> broker.setQuota("q", rate / 2);
      case FULL_QUEUE -> broker.setFull(true);
      case RESTART -> {
        Instance old = instance;
        startInstance();
        old.close(Duration.ofSeconds(30));
      }
    }
    Time.sleep(incidentSeconds);
    broker.delayConfirms(0);
    broker.setFull(false);
  }

  private void publishFrom(int first) {
    for (int i = first; i < MESSAGES; i += threads) {
      sleepUntil(timeOf(i));
      Message message = message(i).build();
      if (waits) {
        ended(message, publishAndWait(message));
      } else {
        var unused =
            publisher
                .publishAsync(message)
                .thenAccept(each -> ended(message, each instanceof PublishOutcome.Confirmed));
      }
    }
  }

  private boolean publishAndWait(Message message) {
    try {
      publisher.publish(message);
      return true;
    } catch (PublishException e) {
      return false;
    }
  }

  private void ended(Message message, boolean isConfirmed) {
    outcomes++;
    if (isConfirmed) {
      confirmed.set(numberOf(message));
      confirmTimes[numberOf(message)] = Time.now();
      use.add(Time.now(), List.of(message));
    }
  }

  private void recordFigures() {
    List<Integer> stored = broker.messages("q").stream().map(DrawnService::numberOf).toList();
    BitSet lost = (BitSet) confirmed.clone();
    stored.forEach(lost::clear);
    record(Figure.LOST, lost.cardinality());
    record(Figure.OVERTAKEN, incident == Incident.RESTART ? 0 : overtaken(stored));
    record(Figure.STUCK, MESSAGES - outcomes);
    record(Figure.UNCONFIRMED, outcomes - confirmed.cardinality());
    record(Figure.DUPLICATES, (double) (stored.size() - stored.stream().distinct().count()));
    recordPercentiles(
        Figure.CONFIRM_P50,
        Figure.CONFIRM_P95,
        confirmed.stream().mapToDouble(each -> confirmTimes[each] - timeOf(each)));
    if (incident == Incident.NONE) { // otherwise, confirms do not show when messages were sent
      recordUse(use);
    }
  }

  /** Counts the confirmed messages that were stored directly after a later one of their thread. */
  private int overtaken(List<Integer> stored) {
    int overtaken = 0;
    for (int i = 0; i < threads; i++) {
      int thread = i;
      List<Integer> own =
          stored.stream()
              .filter(n -> n % threads == thread && confirmed.get(n))
              .distinct()
              .toList();
      overtaken +=
          (int) IntStream.range(1, own.size()).filter(n -> own.get(n) < own.get(n - 1)).count();
    }
    return overtaken;
  }

  @Override
  public String toString() {
    boolean lasts = incident != Incident.QUOTA && incident != Incident.RESTART;
    return "publisher as on %s, %d x %s, %s, %s"
        .formatted(
            words(style),
            threads,
            waits ? "publish" : "publishAsync",
            describeTraffic(),
            incident == Incident.NONE
                ? "no failure"
                : words(incident) + (lasts ? " for " + (int) incidentSeconds + " s" : ""));
  }
}
