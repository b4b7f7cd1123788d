package io.floatvalve.internal.publish.diagnosis;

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
import io.floatvalve.internal.health.Throttle;
import io.floatvalve.internal.publish.admit.SendQueueAdmission;
import io.floatvalve.internal.publish.confirm.OutcomeDecider;
import io.floatvalve.internal.publish.message.CallbackQueue;
import io.floatvalve.internal.publish.message.PendingPublish;
import io.floatvalve.internal.publish.message.PublisherSettings;
import io.floatvalve.internal.publish.message.SendQueue;
import io.floatvalve.internal.publish.state.PublisherChannel;
import io.floatvalve.internal.publish.state.PublisherChannels;
import io.floatvalve.internal.publish.state.PublisherContext;
import io.floatvalve.internal.publish.state.PublisherLock;
import io.floatvalve.internal.publish.state.PublisherState;
import io.floatvalve.internal.rate.Peaks;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Collects the state and the counters of a publisher from its parts into a {@link PublisherStatus},
 * under the publisher's lock. For a health check, it adds the recent history and the broker's
 * cached statistics, and has them diagnosed as an {@link Explanation}. It changes nothing about the
 * messages, and never waits for the broker.
 */
public final class PublisherStatusReader {
  private final PublisherContext context;
  private final PublisherSettings settings;
  private final PublisherLock lock;
  private final PublisherChannels channels;
  private final SendQueue queue;
  private final PublisherHistory history;
  private final BrokerStatisticsReader statistics;
  private final SendQueueAdmission admission;
  private final OutcomeDecider decider;
  private final CallbackQueue callbacks;

  /** The outcomes with which the publisher was last seen idle and without findings. */
  private volatile PublisherStatus.@Nullable Outcomes withoutFindings;

  public PublisherStatusReader(
      PublisherContext context,
      PublisherHistory history,
      BrokerStatisticsReader statistics,
      SendQueueAdmission admission,
      OutcomeDecider decider,
      CallbackQueue callbacks) {
    this.context = context;
    this.settings = context.settings();
    this.lock = context.lock();
    this.channels = context.channels();
    this.queue = context.queue();
    this.history = history;
    this.statistics = statistics;
    this.admission = admission;
    this.decider = decider;
    this.callbacks = callbacks;
  }

  public PublisherStatus status(long now) {
    assert lock.isHeld();
    PublisherChannel channel = channels.latest();
    return new PublisherStatus(
        now,
        switch (lock.state()) {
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
            admission.waiters(),
            context.throttling().isWaitingForRateLimit(now)),
        inFlight(channel, now),
        window(channel),
        new Outcomes(
            context.outcomes().byKind(),
            Map.copyOf(context.outcomes().byReason()),
            decider.resendCount()),
        channels.ignored().toStatus());
  }

  private Connection connection(PublisherChannel channel, long now) {
    return new Connection(
        channel.generation(),
        channels.current() == null ? now : channel.acceptingSince(),
        channels.reconnectCount(),
        channels.lastLoss(),
        channels.openFailure());
  }

  private Blocking blocking(PublisherChannel channel, long now) {
    boolean blocked = lock.state() == PublisherState.BLOCKED;
    return new Blocking(
        blocked || lock.state() == PublisherState.CLOSING_BLOCKED,
        channels.blockedBy(),
        blocked ? channel.blockedNanos() : now);
  }

  private static InFlight inFlight(PublisherChannel channel, long now) {
    InFlightWindow<PendingPublish> sent = channel.inFlight();
    PendingPublish oldest = channel.oldest();
    Duration age = Duration.ofNanos(oldest == null ? 0 : Math.max(0, now - oldest.sentNanos()));
    long confirmedLater = sent.next() - sent.oldest() - sent.size();
    return new InFlight(
        sent.size(), sent.bytes(), age, oldest == null ? 0 : oldest.bytes(), confirmedLater);
  }

  private Window window(PublisherChannel channel) {
    int size = channel.window().size();
    // Each confirm frees a place for a moment, so the window counts as full at 75 %.
    boolean full =
        queue.first() != null && channel.inFlight().size() >= size - Math.max(1, size / 4);
    return new Window(size, full, channel.inFlight().span());
  }

  /** Diagnoses the publisher. Does not wait for the broker. */
  public Explanation explain() {
    return explain(statistics.of(List.of(settings.address()), null, "").orElse(null));
  }

  private Explanation explain(@Nullable BrokerStatistics view) {
    long now = System.nanoTime();
    PublisherStatus status;
    Throttle throttle;
    Peaks peaks;
    Optional<Finding> outage;
    lock.lock();
    try {
      status = status(now);
      throttle = context.throttling().throttle(now);
      boolean pausing =
          status.inFlight().messages() > 0 && channels.latest().window().backlog().isPausing(now);
      if (throttle.level() == Throttle.Level.NONE && pausing) {
        throttle = Throttle.PAUSE;
      }
      peaks = context.throttling().peaks(now);
      outage =
          status.state() == PublisherStatus.State.OPEN
              ? channels.latest().outage().finding()
              : Optional.empty();
    } finally {
      lock.unlock();
    }
    Explanation explanation =
        Explanation.of(
            history.snapshot(
                status,
                waitForCallbacks(now),
                context.name(),
                settings.maxInFlight(),
                context.threads().longestPause(now),
                throttle,
                peaks,
                view));
    return outage.map(explanation::withCause).orElse(explanation);
  }

  private Duration waitForCallbacks(long now) {
    return context.threads().dispatcher().waited(callbacks, now);
  }

  public List<String> findingCodes() {
    PublisherStatus.Outcomes idle = outcomesIfIdle();
    if (idle != null && idle.equals(withoutFindings)) {
      return List.of(); // saves a whole diagnosis
    }
    List<String> codes = explain(null).findings().stream().map(Finding::code).toList();
    withoutFindings = codes.isEmpty() ? idle : null;
    return codes;
  }

  private PublisherStatus.@Nullable Outcomes outcomesIfIdle() {
    lock.lock();
    try {
      PublisherStatus status = status(System.nanoTime());
      boolean idle =
          status.state() == PublisherStatus.State.OPEN
              && status.pending() == 0
              && waitForCallbacks(status.nanos()).isZero()
              && channels.latest().outage().finding().isEmpty();
      return idle ? status.outcomes() : null;
    } finally {
      lock.unlock();
    }
  }
}
