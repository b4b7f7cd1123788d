package io.floatvalve.internal.consume.statistics;

import io.floatvalve.Event;
import io.floatvalve.internal.consume.failure.FailureDecision;
import io.floatvalve.internal.consume.limits.BackOffController;
import io.floatvalve.internal.consume.state.ConsumerChannel;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerEvents;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.HeldMessages;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.KeyOrder;
import io.floatvalve.internal.consume.state.UnsettledDeliveries;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Outcome;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Stage;
import io.floatvalve.internal.flow.BackOffRule.Result;
import io.floatvalve.internal.health.ConsumerSnapshot.Failing;
import io.floatvalve.internal.health.ConsumerStatus.Channel;
import io.floatvalve.internal.health.ConsumerStatus.Failures;
import io.floatvalve.internal.health.ConsumerStatus.Outcomes;
import io.floatvalve.internal.health.ConsumerStatus.Totals;
import io.floatvalve.internal.health.LastCalls;
import io.floatvalve.internal.health.LastSeconds;
import io.floatvalve.internal.health.RateMonitor;
import io.floatvalve.internal.health.Throttle;
import io.floatvalve.internal.rate.BrokerLimitDetector;
import io.floatvalve.internal.rate.DeliveryBurstDetector;
import io.floatvalve.internal.rate.Peaks;
import io.floatvalve.internal.rate.RateLimits;
import io.floatvalve.internal.rate.Usage;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.Received;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Records what happens to the messages and channels of one consumer: arrivals, latencies,
 * redeliveries, failures and reconnects. It is the only part of the diagnosis that the path of a
 * message calls, and nothing that it records changes what happens to a message.
 *
 * <p>It also measures the message rate, to report when the broker throttles deliveries or a rate
 * limit is nearly used up.
 */
public final class ConsumerStatistics {
  private static final long NANOS_PER_MILLI = 1_000_000;

  private final ConsumerSettings settings;
  private final ConsumerState state;
  private final ConsumerEvents events;
  private final UnsettledDeliveries unsettled;
  private final BackOffController backOff;
  private final BlockedKeys blockedKeys;
  private final long rateLimitNanos; // by which a rate limit can delay the next call
  private final AtomicLong notRepublished = new AtomicLong();
  private final AtomicLong requeued = new AtomicLong();
  private volatile String lastLoss = "";
  private volatile String reasonOfWait = "";
  private volatile BrokerException.@Nullable Kind openError; // why the last channel was not opened
  private volatile boolean wasLost;
  private volatile long clockDifferenceNanos; // wall clock minus System.nanoTime

  // Guarded by the consumer's lock.
  private final FailureStreak failures = new FailureStreak();
  private final LastCalls lastCalls = new LastCalls();
  private final RateMonitor rates;
  private final DeliveryBurstDetector pauses;
  private long redelivered;
  private long repeated; // messages that were delivered more than once
  private long pollLimitedNanos; // 0 if never reached
  private long channels;
  private long unreadable;
  private @Nullable ConsumerLatency latency; // null before the first message

  public ConsumerStatistics(
      ConsumerContext context,
      HeldMessages held,
      BackOffController backOff,
      BlockedKeys blockedKeys,
      RateLimits rateLimits,
      boolean hasQuotas,
      long now) {
    this.settings = context.settings();
    this.state = context.state();
    this.events = context.events();
    this.unsettled = held.unsettled();
    this.backOff = backOff;
    this.blockedKeys = blockedKeys;
    this.rateLimitNanos = RateLimits.interval(settings.rateLimits()).toNanos();
    BrokerLimitDetector brokerLimit = new BrokerLimitDetector(hasQuotas, now);
    this.rates = new RateMonitor(settings.displayName(), false, brokerLimit, rateLimits, now);
    this.pauses = new DeliveryBurstDetector(now);
    this.clockDifferenceNanos = clockDifference(now);
  }

  public void countOpenedChannel() {
    assert state.isLocked();
    channels++;
  }

  public void countArrival(Received message) {
    assert state.isLocked();
    long stored = message.storedMillis();
    long millis = stored == 0 ? message.publishedMillis() : stored;
    long arrived = message.arrivedNanos();
    long storedNanos = millis == 0 ? arrived : millis * NANOS_PER_MILLI - clockDifferenceNanos;
    boolean heldBack = pauses.wasHeldBack(arrived, storedNanos);
    if (!message.isRetryCopy()) { // it comes from another topic, and can overtake earlier arrivals
      rates.passed(arrived, 1, message.size(), heldBack);
    }
    rates.countMessage(arrived, message.size());
    if (message.redelivered()) {
      redelivered++;
      int deliveries = message.deliveryCount();
      // After Pulsar's client has reconnected, redelivered() is also true for new messages. Do not
      // count new messages.
      boolean deliveredBefore = deliveries > 1 || (deliveries == 0 && !wasLost);
      if (message.isRetryCopy() || (deliveredBefore && !takesOver())) {
        repeated++;
      }
    }
  }

  /** A single active consumer gets all that its predecessor has left, whenever that one ends. */
  private boolean takesOver() {
    ConsumerChannel channel = state.channel();
    return channel != null && channel.link().traits().singleActive();
  }

  public void recordPollLimited(long now) {
    assert state.isLocked();
    pollLimitedNanos = now;
  }

  public void countFailedRepublish() {
    notRepublished.incrementAndGet();
  }

  public void countUnreadable(ConsumerChannel channel, long observed) {
    assert state.isLocked();
    unreadable += channel.claimUnreadable(observed);
  }

  public void countRequeued(int messages) {
    requeued.addAndGet(messages);
  }

  public void recordLostChannel(String reason, BrokerException.@Nullable Kind kind) {
    lastLoss = reason;
    openError = kind;
    wasLost = true;
  }

  /** Says what an open channel still waits for; empty for nothing. */
  public void setReasonOfWait(String reason) {
    reasonOfWait = reason;
  }

  private String describeLoss() {
    return lastLoss.isEmpty() ? reasonOfWait : lastLoss;
  }

  /**
   * Must be called when an attempt to handle a message has failed. {@code delayNanos} is the delay
   * before the next attempt.
   */
  public void countFailedAttempt(
      long delayNanos, Failing.Source source, @Nullable Throwable cause) {
    var failure = FailureStreak.Failure.of(source, cause);
    if (settings.exceptions().backsOff(cause)) {
      failure = failure.pastMaxOutage();
    }
    state.lock();
    try {
      long acknowledged = unsettled.count(Outcome.ACKNOWLEDGED);
      long untilNextCall = delayNanos + rateLimitNanos + settings.batchWait().toNanos();
      failures.add(System.nanoTime(), acknowledged, untilNextCall, failure);
    } finally {
      state.unlock();
    }
  }

  /** Called by the timer, because a call of many minutes can be the next one to fail. */
  public void keepFailuresDuringCalls(long now) {
    assert state.isLocked();
    if (unsettled.count(Stage.HANDLING) > 0) {
      failures.keep(now);
    }
  }

  private static long clockDifference(long nanos) {
    return System.currentTimeMillis() * NANOS_PER_MILLI - nanos;
  }

  /** Must follow {@link #detectThrottling}, whenever the channel has been observed. */
  public void recordPermits(int unused) {
    state.runLocked(() -> pauses.recordPermits(unused));
  }

  /** Detects whether the broker limits the message rate. */
  public void detectThrottling(long now, @Nullable ConsumerChannel channel) {
    clockDifferenceNanos = clockDifference(now);
    boolean empty = channel != null && channel.isConnected() && channel.link().waiting() == 0;
    long roundTrip = channel == null ? 0 : channel.roundTrip().lastNanos();
    List<Event> found;
    state.lock();
    try {
      boolean wantsMore = !state.isPaused() && !backOff.rule().isReduced(now);
      pauses.tick(now, empty && wantsMore && unsettled.unacknowledged() == 0, roundTrip);
      found = rates.tick(now);
    } finally {
      state.unlock();
    }
    found.forEach(each -> events.report(each.type(), each.text(), null));
  }

  public Usage usage() {
    return state.locked(() -> rates.usage(System.nanoTime()));
  }

  /** Must be called when a message is passed to the application. */
  public void recordStart(InboundDelivery d, long now) {
    latency().recordStart(d, now);
  }

  /** Must be called when an attempt has ended. Its handler is free since {@code freedNanos}. */
  public void recordHandled(
      InboundDelivery d, @Nullable FailureDecision decision, long freedNanos, long now) {
    long nanos = freedNanos - d.startedNanos();
    lastCalls.record(now - nanos, now);
    boolean inOutage = decision != null && decision.kind() == FailureDecision.Kind.BACK_OFF;
    latency()
        .recordCall(nanos, decision == null ? d.isAbandoned() : decision.isFailure(), inOutage);
    if (decision != null
        && (d.claimDecodingFailure() || decision.kind() == FailureDecision.Kind.UNREADABLE)) {
      latency().recordUndecodable(nanos);
    }
    if (decision == null && d.result() == Result.SUCCEEDED) {
      latency().recordLastAttempt(d, now);
      blockedKeys.succeeded(d.key());
    }
  }

  public void recordBlockedKey(InboundDelivery d, FailureDecision decision, long delayNanos) {
    KeyOrder.Key key = d.key();
    if (key != null) {
      long now = System.nanoTime();
      String error = decision.cause() == null ? null : decision.cause().getClass().getName();
      var failure =
          new BlockedKeys.Failure(
              d.describe(),
              d.attempt(),
              error,
              now + delayNanos,
              decision.kind() == FailureDecision.Kind.BACK_OFF,
              d.outage().firstNanos());
      state.runLocked(() -> blockedKeys.failed(key, failure, now));
    }
  }

  /** Ends the latency of a message that gets no further attempt. Caller must not hold the lock. */
  public void recordGivenUp(InboundDelivery d) {
    state.lock();
    try {
      latency().recordLastAttempt(d, System.nanoTime());
    } finally {
      state.unlock();
    }
  }

  /** Must be called when a message that was dead-lettered or discarded has released its key. */
  public void recordKeyGivenUp(InboundDelivery d) {
    blockedKeys.gaveUp(d.key());
  }

  public void countRateLimitWait(long now, long waitNanos) {
    assert state.isLocked();
    rates.countRateLimitWait(now, waitNanos);
  }

  // The following methods read what was recorded. Callers hold the lock.

  public ConsumerLatency latency() {
    assert state.isLocked();
    ConsumerLatency known = latency;
    if (known == null) {
      known = new ConsumerLatency(state.asLock());
      latency = known;
    }
    return known;
  }

  /** Returns the recorded latencies; null before the first message. */
  public @Nullable ConsumerLatency latencyOrNull() {
    assert state.isLocked();
    return latency;
  }

  public LastCalls.Expectation expectedCall() {
    assert state.isLocked();
    return lastCalls.expectation(settings.timeouts().handlerWarning());
  }

  public LastCalls.Latest latestCalls() {
    assert state.isLocked();
    return lastCalls.latest();
  }

  public Channel describe(@Nullable ConsumerChannel channel) {
    long generation = channel == null ? 0 : channel.generation();
    Duration roundTrip = Duration.ofNanos(channel == null ? 0 : channel.roundTrip().nanos());
    return new Channel(generation, Math.max(0, channels - 1), describeLoss(), openError, roundTrip);
  }

  public Failures failures(int pending) {
    int delayed = unsettled.count(Stage.DELAYED);
    return new Failures(pending, delayed, unsettled.retriedLocally(), notRepublished.get());
  }

  /** A redelivery is unexpected unless this consumer has requeued the message. */
  public Totals totals(long allRequeued) {
    long unexpected = Math.max(0, repeated - allRequeued);
    return new Totals(
        unsettled.received(), unsettled.settled(), redelivered, unexpected, unreadable);
  }

  public Outcomes outcomes() {
    return new Outcomes(
        unsettled.count(Outcome.ACKNOWLEDGED),
        unsettled.count(Outcome.RETRIED),
        unsettled.count(Outcome.DEAD_LETTERED),
        unsettled.count(Outcome.DISCARDED),
        unsettled.count(Outcome.REQUEUED) + requeued.get(),
        unsettled.count(Outcome.LOST));
  }

  public boolean wasPollLimited(long now) {
    return pollLimitedNanos != 0 && LastSeconds.isRecent(now, pollLimitedNanos);
  }

  public boolean isWaitingForRateLimit(long now) {
    assert state.isLocked();
    return rates.isWaitingForRateLimit(now);
  }

  public Throttle throttle(long now) {
    assert state.isLocked();
    return rates.throttle(now);
  }

  public @Nullable Peaks peaks(long now) {
    assert state.isLocked();
    return rates.peaks(now);
  }

  /** Returns the failed attempts to handle messages since the last successful attempt. */
  public Failing failing(long now) {
    assert state.isLocked();
    return failures.current(now, unsettled.count(Outcome.ACKNOWLEDGED));
  }
}
