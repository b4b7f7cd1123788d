package io.floatvalve.internal.consume;

import io.floatvalve.Event;
import io.floatvalve.internal.consume.UnsettledDeliveries.Stage;
import io.floatvalve.internal.health.ConsumerSnapshot;
import io.floatvalve.internal.health.ConsumerSnapshot.Failing;
import io.floatvalve.internal.health.ConsumerSnapshot.Limits;
import io.floatvalve.internal.health.ConsumerSnapshot.NotStarted;
import io.floatvalve.internal.health.ConsumerSnapshot.Overdue;
import io.floatvalve.internal.health.ConsumerSnapshot.Recent;
import io.floatvalve.internal.health.ConsumerSnapshot.Since;
import io.floatvalve.internal.health.ConsumerStatus;
import io.floatvalve.internal.health.Explanation;
import io.floatvalve.internal.health.LastSeconds;
import io.floatvalve.internal.health.Peaks;
import io.floatvalve.internal.health.StallDetector;
import io.floatvalve.internal.health.TextFormat;
import io.floatvalve.internal.health.Throttle;
import io.floatvalve.internal.health.Timing;
import io.floatvalve.internal.latency.LatencySnapshot;
import io.floatvalve.internal.spi.ReceiveLink.Observation;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the counters of the last seconds, and detects stalls: messages are waiting, but none is
 * processed.
 */
final class ConsumerWatch {
  private record Sample(
      long nanos, ConsumerStatus status, long arrived, long broken, LatencySnapshot latencies) {}

  private final ConsumerEngine engine;
  private final ConsumerSettings settings;
  private final ConsumerTimer timer;
  private final ConsumerStatistics statistics;

  // Guarded by the lock of this object. To prevent deadlocks, no thread takes this lock while it
  // holds the engine's lock.
  private final LastSeconds<Sample> samples;
  private final StallDetector stall = new StallDetector();
  private ConsumerStatus last;
  private long generation;
  private long receivedByChannel;
  private long arrived;
  private long broken; // messages of the current channel that could not be read
  private long openedNanos;
  private long receivedNanos;
  private long arrivedNanos;
  private long settledNanos;
  private long emptyNanos;
  private boolean connected;

  ConsumerWatch(
      ConsumerEngine engine,
      ConsumerSettings settings,
      ConsumerTimer timer,
      ConsumerStatistics statistics,
      long now) {
    this.engine = engine;
    this.settings = settings;
    this.timer = timer;
    this.statistics = statistics;
    openedNanos = now;
    receivedNanos = now;
    arrivedNanos = now;
    settledNanos = now;
    emptyNanos = now;
    last = statistics.status(null, null);
    samples = new LastSeconds<>(now, new Sample(now, last, 0, 0, LatencySnapshot.empty()));
  }

  /**
   * Reads the counters, and reports an event if messages wait but none is processed. Called by the
   * timer: 20 times a second while messages arrive, otherwise once a second.
   */
  void detectStall(long now, @Nullable ConsumerChannel channel, @Nullable Observation observation) {
    Duration stalled = sample(now, channel, observation);
    if (!stalled.isZero()) {
      Explanation explanation = engine.explain(); // check again: a handler may have finished
      if (explanation.state() == Explanation.State.STALLED) {
        engine.report(
            Event.Type.STALLED,
            "no message was processed for " + TextFormat.time(stalled) + "\n" + explanation.text(),
            null);
      } else {
        reportStallLater();
      }
    }
  }

  private synchronized void reportStallLater() {
    stall.reportLater();
  }

  private synchronized Duration sample(
      long now, @Nullable ConsumerChannel channel, @Nullable Observation observation) {
    ConsumerStatus status;
    engine.lock.lock();
    try {
      status = readStatus(now, channel, observation);
      ConsumerLatency latency = engine.latencyRecorderOrNull();
      if (latency != null) {
        latency.measureClockDifference();
      }
    } finally {
      engine.lock.unlock();
    }
    if (samples.isDue(now)) {
      Sample newest = samples.newest();
      boolean same =
          status.polled() == newest.status.polled() && status.settled() == newest.status.settled();
      LatencySnapshot latencies = same ? newest.latencies : recentLatencies();
      samples.add(now, new Sample(now, status, arrived, broken, latencies));
    }
    return stall.durationToReport(
        now, settings.timeouts().stallWarning().toNanos(), timer.longestPause(now));
  }

  private LatencySnapshot recentLatencies() {
    ConsumerLatency recorded;
    engine.lock.lock();
    try {
      recorded = engine.latencyRecorderOrNull();
    } finally {
      engine.lock.unlock();
    }
    return recorded == null ? LatencySnapshot.empty() : recorded.snapshot();
  }

  /** Reads the counters, and records when they last changed. */
  private ConsumerStatus readStatus(
      long now, @Nullable ConsumerChannel channel, @Nullable Observation observation) {
    assert engine.lock.isHeldByCurrentThread();
    ConsumerStatus status = statistics.status(channel, observation);
    boolean connectedNow = channel != null && channel.isConnected();
    long number = channel == null ? generation : channel.generation;
    if (connectedNow && (!connected || number != generation)) {
      openedNanos = now;
    }
    connected = connectedNow;
    if (number != generation) {
      generation = number;
      receivedByChannel = 0;
      broken = 0;
    }
    if (observation != null) {
      broken = observation.broken();
      if (observation.received() != receivedByChannel) {
        arrived += Math.max(0, observation.received() - receivedByChannel);
        receivedByChannel = observation.received();
        arrivedNanos = now;
      }
    }
    if (status.polled() != last.polled()) {
      receivedNanos = now;
    }
    if (status.settled() != last.settled()) {
      settledNanos = now;
    }
    boolean foundNoMessage = engine.prefetch().foundNoMessageSinceLastCall();
    if (status.waiting() == 0 || (foundNoMessage && status.waitingInEngine() == 0)) {
      emptyNanos = now;
    }
    boolean hasWork =
        status.state() == ConsumerStatus.State.RUNNING
            && status.waiting() + status.inHandlers() + status.inFailureHandling() > 0;
    long unused = stall.update(now, status.polled() + status.settled(), hasWork);
    last = status;
    return status;
  }

  /** Returns the state and the numbers for health checks. */
  synchronized ConsumerSnapshot snapshot(
      long now,
      String broker,
      @Nullable ConsumerChannel channel,
      @Nullable Observation observation) {
    LatencySnapshot all = recentLatencies();
    Sample base = samples.twoSecondsAgo(now);
    LatencySnapshot recent = all.since(base.latencies);
    Timing allHandling = Timing.of(all, "started-handled");
    Timing age = Timing.of(recent, "stored-arrived");
    ConsumerEngine.Receiver receiver = engine.receiver();
    boolean pulls = !(receiver instanceof Dispatcher);
    var limits =
        new Limits(
            engine.maxInHandlers(),
            pulls,
            settings.memoryLimit(),
            settings.ordering(),
            settings.timeouts().handlerWarning(),
            observation == null || channel == null ? "" : channel.link().traits().note());
    String consumerName = observation == null || channel == null ? "" : channel.link().name();
    ConsumerStatus status;
    Throttle throttle;
    Peaks peaks;
    Failing failing;
    Overdue overdue;
    engine.lock.lock();
    try {
      status = readStatus(now, channel, observation);
      throttle = statistics.rates().throttle(now);
      peaks = statistics.rates().peaks(now);
      failing = statistics.failing(now);
      overdue =
          overdueHandlers(now, ConsumerSnapshot.overdueLimit(allHandling, limits.handlerWarning()));
    } finally {
      engine.lock.unlock();
    }
    return new ConsumerSnapshot(
        engine.name(),
        broker,
        limits,
        status,
        base.status,
        new Since(
            since(now, openedNanos),
            since(now, receivedNanos),
            since(now, arrivedNanos),
            since(now, settledNanos),
            since(now, emptyNanos)),
        new Recent(
            Duration.ofNanos(Math.max(1, now - base.nanos)),
            arrived - base.arrived,
            Math.max(0, broken - base.broken),
            Timing.of(recent, "started-handled"),
            Timing.of(all.since(samples.oneSecondAgo(now).latencies), "started-handled"),
            Timing.of(recent, "arrived-started"),
            age.count() > 0 ? age : Timing.of(recent, "published-arrived")),
        Timing.of(base.latencies, "started-handled"),
        overdue,
        failing,
        engine.reportedFindings(now),
        receiver == null ? NotStarted.NONE : receiver.notStarted(now),
        Duration.ofNanos(timer.longestPause(now)),
        throttle,
        peaks,
        timer
            .statisticsReader()
            .of(settings.addresses(), settings.group(), consumerName)
            .orElse(null));
  }

  /**
   * Returns how many messages have been in a handler for longer than the limit, and the oldest of
   * them.
   */
  private Overdue overdueHandlers(long now, Duration limit) {
    assert engine.lock.isHeldByCurrentThread();
    int count = 0;
    InboundDelivery oldest = null;
    for (InboundDelivery d = engine.unsettled().oldest(); d != null; d = d.next()) {
      if (d.stage() == Stage.HANDLING && now - d.startedNanos() >= limit.toNanos()) {
        count++;
        if (oldest == null) {
          oldest = d;
        }
      }
    }
    if (oldest == null) {
      return Overdue.NONE;
    }
    Thread thread = oldest.thread();
    return new Overdue(
        count,
        limit,
        oldest.received.describe(),
        oldest.key == null ? "" : oldest.key.name(),
        Duration.ofNanos(now - oldest.startedNanos()),
        thread == null ? "" : thread.getName());
  }

  private static Duration since(long now, long then) {
    return Duration.ofNanos(Math.max(0, now - then));
  }
}
