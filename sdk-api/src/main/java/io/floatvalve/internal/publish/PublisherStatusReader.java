package io.floatvalve.internal.publish;

import io.floatvalve.internal.flow.InFlightWindow;
import io.floatvalve.internal.health.BrokerStatistics;
import io.floatvalve.internal.health.BrokerStatisticsReader;
import io.floatvalve.internal.health.Explanation;
import io.floatvalve.internal.health.Finding;
import io.floatvalve.internal.health.PublisherStatus;
import io.floatvalve.internal.health.PublisherStatus.Blocking;
import io.floatvalve.internal.health.PublisherStatus.Connection;
import io.floatvalve.internal.health.PublisherStatus.InFlight;
import io.floatvalve.internal.health.PublisherStatus.Outcomes;
import io.floatvalve.internal.health.PublisherStatus.Queued;
import io.floatvalve.internal.health.PublisherStatus.Window;
import io.floatvalve.internal.health.RateMonitor;
import io.floatvalve.internal.health.Throttle;
import io.floatvalve.internal.rate.Peaks;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Collects the state and the counters of a publisher from its parts into a {@link PublisherStatus},
 * under the engine's lock. For a health check, it adds the recent history and the broker's cached
 * statistics, and has them diagnosed as an {@link Explanation}. It changes nothing about the
 * messages, and never waits for the broker.
 */
final class PublisherStatusReader {
  private final PublisherEngine engine;
  private final PublisherSettings settings;
  private final BrokerStatisticsReader statistics;
  private final SendQueue queue;
  private final OutcomeCounter outcomes;
  private final RateMonitor throttling;
  private final PublisherHistory watch;

  /** The outcomes with which the publisher was last seen idle and without findings. */
  private volatile PublisherStatus.@Nullable Outcomes withoutFindings;

  PublisherStatusReader(
      PublisherEngine engine,
      SendQueue queue,
      OutcomeCounter outcomes,
      RateMonitor throttling,
      PublisherHistory watch,
      BrokerStatisticsReader statistics) {
    this.engine = engine;
    this.settings = engine.settings();
    this.statistics = statistics;
    this.queue = queue;
    this.outcomes = outcomes;
    this.throttling = throttling;
    this.watch = watch;
  }

  PublisherStatus status(long now) {
    assert engine.holdsLock();
    PublisherChannel channel = engine.channels().latest();
    return new PublisherStatus(
        now,
        switch (engine.state()) {
          case RECOVERING -> PublisherStatus.State.RECOVERING;
          case OPEN -> PublisherStatus.State.OPEN;
          case BLOCKED -> PublisherStatus.State.BLOCKED;
          case CLOSING, CLOSING_BLOCKED, CLOSING_RECOVERING -> PublisherStatus.State.CLOSING;
          case CLOSED -> PublisherStatus.State.CLOSED;
        },
        connection(channel, now),
        blocking(channel, now),
        new Queued(
            queue.size(),
            queue.bytes(),
            engine.admission().waiters(),
            throttling.isWaitingForRateLimit(now)),
        inFlight(channel, now),
        window(channel),
        new Outcomes(
            outcomes.byKind(), Map.copyOf(outcomes.byReason()), engine.decider().resendCount()),
        engine.channels().ignored().toStatus());
  }

  private Connection connection(PublisherChannel channel, long now) {
    return new Connection(
        channel.generation,
        engine.channel() == null ? now : channel.acceptingSince,
        engine.channels().reconnectCount(),
        engine.channels().lastLoss(),
        engine.channels().openFailure());
  }

  private Blocking blocking(PublisherChannel channel, long now) {
    boolean blocked = engine.state() == PublisherState.BLOCKED;
    return new Blocking(
        blocked || engine.state() == PublisherState.CLOSING_BLOCKED,
        engine.channels().blockedBy(),
        blocked ? channel.blockedNanos : now);
  }

  private static InFlight inFlight(PublisherChannel channel, long now) {
    InFlightWindow<PendingPublish> sent = channel.inFlight();
    PendingPublish oldest = channel.oldest();
    Duration age = Duration.ofNanos(oldest == null ? 0 : Math.max(0, now - oldest.sentNanos));
    long confirmedLater = sent.next() - sent.oldest() - sent.size();
    return new InFlight(
        sent.size(), sent.bytes(), age, oldest == null ? 0 : oldest.bytes, confirmedLater);
  }

  private Window window(PublisherChannel channel) {
    int size = channel.window().size();
    // Each confirm frees a place for a moment, so the window counts as full at 75 %.
    boolean full =
        queue.first() != null && channel.inFlight().size() >= size - Math.max(1, size / 4);
    return new Window(size, full, channel.inFlight().span());
  }

  /** Diagnoses the publisher. Does not wait for the broker. */
  Explanation explain() {
    return explain(statistics.of(List.of(settings.address()), null, "").orElse(null));
  }

  private Explanation explain(@Nullable BrokerStatistics view) {
    long now = System.nanoTime();
    PublisherStatus status;
    Throttle throttle;
    Peaks peaks;
    Optional<Finding> outage;
    engine.lock();
    try {
      status = status(now);
      throttle = throttling.throttle(now);
      boolean pausing =
          status.inFlight().messages() > 0
              && engine.channels().latest().window().backlog().isPausing(now);
      if (throttle.level() == Throttle.Level.NONE && pausing) {
        throttle = Throttle.PAUSE;
      }
      peaks = throttling.peaks(now);
      outage =
          status.state() == PublisherStatus.State.OPEN
              ? engine.channels().latest().outage().finding()
              : Optional.empty();
    } finally {
      engine.unlock();
    }
    Explanation explanation =
        Explanation.of(
            watch.snapshot(
                status,
                engine.toString(),
                settings.maxInFlight(),
                engine.threads().longestPause(now),
                throttle,
                peaks,
                view));
    return outage.map(explanation::withCause).orElse(explanation);
  }

  List<String> findingCodes() {
    PublisherStatus.Outcomes idle = outcomesIfIdle();
    if (idle != null && idle.equals(withoutFindings)) {
      return List.of(); // saves a whole diagnosis
    }
    List<String> codes = explain(null).findings().stream().map(Finding::code).toList();
    withoutFindings = codes.isEmpty() ? idle : null;
    return codes;
  }

  private PublisherStatus.@Nullable Outcomes outcomesIfIdle() {
    engine.lock();
    try {
      PublisherStatus status = status(System.nanoTime());
      boolean idle =
          status.state() == PublisherStatus.State.OPEN
              && status.pending() == 0
              && engine.channels().latest().outage().finding().isEmpty();
      return idle ? status.outcomes() : null;
    } finally {
      engine.unlock();
    }
  }
}
