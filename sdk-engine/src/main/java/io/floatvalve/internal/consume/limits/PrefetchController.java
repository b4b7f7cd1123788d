package io.floatvalve.internal.consume.limits;

import io.floatvalve.Event;
import io.floatvalve.internal.consume.state.ConsumerChannel;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.HeldMessages;
import io.floatvalve.internal.consume.state.UnsettledDeliveries;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Stage;
import io.floatvalve.internal.consume.state.WaitingDeliveries;
import io.floatvalve.internal.flow.PrefetchRule;
import io.floatvalve.internal.flow.RedeliveryLimit;
import io.floatvalve.internal.flow.SingleMessageStart;
import io.floatvalve.internal.flow.StuckHandlerDetector;
import io.floatvalve.internal.memory.ConsumerMemory;
import io.floatvalve.internal.spi.Observation;
import io.floatvalve.internal.spi.Ordering;
import io.floatvalve.internal.spi.Received;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Manages the prefetch of one consumer, so that its handlers always have a message, but it does not
 * hold messages that other consumers could handle sooner.
 *
 * <p>It passes arrivals, handler times and idle handlers to the {@link PrefetchRule}, which
 * calculates the adaptive prefetch. It then applies what overrides that number: a fixed {@code
 * prefetch}, rate limits, an outage, and the protections against a delivery limit ({@link
 * SingleMessageStart}, {@link RedeliveryLimit}). The {@link PrefetchUpdater} sends the result to
 * the channel.
 *
 * <p>If the consumer has prefetched more than it wants, the {@code ExcessRequeuer} passes the
 * excess on to other consumers.
 *
 * <p>Guarded by the consumer's lock, except {@link #current}, {@link #handlerNanos} and the updates
 * of the channel.
 */
public final class PrefetchController {
  private static final Logger LOG = LoggerFactory.getLogger(PrefetchController.class);
  private static final int MIN_FIXED_BLOCKED = 16;

  /**
   * A fixed prefetch leaves out the failed messages in memory. So the consumer also stops fetching
   * at this number of them, or when they fill the memory limit.
   */
  private static final int MAX_FIXED_PENDING = 10_000;

  private static final int SPRING_PREFETCH = 250;
  private static final String PROBING = "one message is enough to test for the end of the outage";
  private static final String FIXED = "it follows the settings and the waiting retries";

  private final ConsumerSettings settings;
  private final ConsumerState state;
  private final LimitChangeLog log;
  private final UnsettledDeliveries unsettled;
  private final WaitingDeliveries waiting;
  private final ConsumerMemory memory;
  private final BackOffController backOff;
  private final ConsumerRateLimits rateLimits;
  private final PrefetchRule rule;
  private final SingleMessageStart singleMessageStart;
  private final RedeliveryLimit redeliveries = new RedeliveryLimit();
  private final PrefetchUpdater updater;

  private volatile boolean changed; // whether the channel must be updated before the next tick
  private volatile double handlerNanos;
  private long outageCallNanos;
  private int lastWanted;
  private int callsWithRaisedPrefetch; // how many remain: see failedAgain
  private boolean foundNoMessage;
  private final StuckHandlerDetector stuckDetector = new StuckHandlerDetector(System.nanoTime());

  public PrefetchController(
      ConsumerContext context,
      HeldMessages held,
      LimitChangeLog log,
      ConsumerMemory memory,
      BackOffController backOff,
      ConsumerRateLimits rateLimits) {
    this.settings = context.settings();
    this.state = context.state();
    this.log = log;
    this.unsettled = held.unsettled();
    this.waiting = held.waiting();
    this.memory = memory;
    this.backOff = backOff;
    this.rateLimits = rateLimits;
    this.rule =
        new PrefetchRule(
            settings.maxInHandlers(),
            settings.maxPrefetch(),
            settings.memoryLimit().bytes(),
            System.nanoTime());
    this.singleMessageStart =
        new SingleMessageStart(settings.concurrency(), settings.maxInHandlers());
    this.updater =
        new PrefetchUpdater(
            log,
            this::wantedAtChannel,
            e ->
                context
                    .events()
                    .report(
                        Event.Type.STALLED,
                        "changing the prefetch failed. Floatvalve tries again",
                        e));
  }

  private boolean isFixed() {
    return settings.prefetch() > 0;
  }

  public void channelOpened(ConsumerChannel channel) {
    assert state.isLocked();
    singleMessageStart.setActive(channel.isFirst() && canLimitRedeliveries(channel));
  }

  public void channelTimedOut(ConsumerChannel channel) {
    assert state.isLocked();
    if (canLimitRedeliveries(channel)) {
      limitRedeliveries();
    }
  }

  /** The broker could exceed a fixed prefetch when a lower limit ends. */
  private boolean canLimitRedeliveries(ConsumerChannel channel) {
    return !isFixed()
        && channel.link().traits().resizable()
        && channel.link().traits().limitsDeliveries();
  }

  /** An ordered consumer must receive all requeued messages, or the queue changes their order. */
  private void limitRedeliveries() {
    if (settings.ordering() == Ordering.NONE) {
      redeliveries.start(settings.pulls() ? 1 : settings.maxInHandlers());
    }
  }

  public int current() {
    return state.locked(this::wanted);
  }

  private int wanted() {
    int allowed = isProbing() ? 1 : allowedSoon();
    return isFixed()
        ? rule.fitting(memory.bytes(), allowed) + unsettled.pending()
        : Math.max(rule.wanted(allowed) + unexpectedInHandlers(), raisedPrefetch());
  }

  /** Returns for how many messages in handlers the adapter must prefetch. */
  public int usualInHandlers() {
    return rateLimits.usualInHandlers();
  }

  /** Returns the most messages that the adapter may let wait although they could start. */
  public int maxPrefetch() {
    return rateLimits.maxPrefetch();
  }

  /** Under a low rate limit, very long calls need more messages than the adapter expects. */
  private int unexpectedInHandlers() {
    int held = unsettled.count(Stage.HANDLING) + waiting.inOpenBatch();
    return Math.max(0, Math.min(held, settings.maxInHandlers()) - usualInHandlers());
  }

  /**
   * Must be called when a redelivered message fails and is requeued. Such messages return at once,
   * ahead of all others, so a few of them would fill a low prefetch for ever. Until they are gone,
   * the consumer prefetches as many messages as Spring's container does.
   */
  public void failedAgain() {
    assert state.isLocked();
    changed |= callsWithRaisedPrefetch == 0;
    callsWithRaisedPrefetch = 2 * springPrefetch();
    singleMessageStart.setActive(false);
    redeliveries.end();
  }

  private int springPrefetch() {
    return Math.min(settings.maxPrefetch(), SPRING_PREFETCH * settings.concurrency());
  }

  private int raisedPrefetch() {
    return callsWithRaisedPrefetch == 0 || isProbing()
        ? 0
        : rule.fitting(memory.bytes(), springPrefetch());
  }

  private boolean isProbing() {
    return backOff.rule().isOutage()
        && state.mayRequeue()
        && backOff.rule().isProbing(System.nanoTime());
  }

  /** Returns whether the consumer leaves all messages to others, as in a pause. */
  private boolean wantsNothing(long now) {
    return state.isPaused() || (state.mayRequeue() && backOff.rule().wantsNothing(now));
  }

  private int allowedSoon() {
    if (rateLimits.isEmpty()) {
      return settings.maxPrefetch();
    }
    double seconds = 0.5 + rule.travelNanos() / 1e9;
    double messages = Math.min(settings.maxPrefetch(), rateLimits.messagesWithin(seconds));
    return rule.fitting((long) rateLimits.bytesWithin(seconds), (int) Math.max(1, messages));
  }

  private PrefetchUpdater.@Nullable Wanted wantedAtChannel() {
    boolean logs = log.isEnabled();
    state.lock();
    try {
      changed = false;
      lastWanted = wanted();
      ConsumerChannel channel = state.receivingChannel();
      int polled = waiting.count() + unsettled.pending() - waiting.inOpenBatch();
      return channel == null
          ? null
          : new PrefetchUpdater.Wanted(
              channel,
              lastWanted,
              polled,
              unacknowledgedLimit(),
              nanosPerMessage(),
              wantsNothing(System.nanoTime()),
              logs ? prefetchReason() : "",
              logs ? limitReason() : "");
    } finally {
      state.unlock();
    }
  }

  /** Returns 0 before the first call has ended. Messages of one key can share a batch. */
  private long nanosPerMessage() {
    double call = handlerNanos > 0 ? handlerNanos : (double) outageCallNanos;
    return (long) Math.ceil(call / settings.batchSize());
  }

  private String prefetchReason() {
    if (!isFixed() && raisedPrefetch() > 0) {
      return "requeued messages keep failing";
    }
    return isProbing() ? PROBING : isFixed() ? FIXED : rule.reason(allowedSoon());
  }

  private String limitReason() {
    if (singleMessageStart.isActive() || redeliveries.isActive()) {
      return "the next messages may be near the queue's delivery limit";
    }
    return isFixed() ? FIXED : isProbing() ? PROBING : "its earlier reason has ended";
  }

  /**
   * Messages that wait in memory for a retry are added to the limit, or they would block all
   * others. Under a fixed prefetch, that includes the time of their call, or only retries would
   * ever be ready when it ends.
   */
  private int unacknowledgedLimit() {
    if (singleMessageStart.isActive()) {
      return 1;
    }
    ConsumerChannel channel = state.channel();
    if (isProbing() && !isFixed() && channel != null && channel.link().traits().resizable()) {
      return backOff.limit() + unsettled.count(Stage.EARLY) + unsettled.count(Stage.DELAYED);
    }
    return isFixed()
        ? settings.prefetch() + unsettled.delayedOrRetrying()
        : redeliveries.unacknowledged(unsettled.pending());
  }

  /** Returns how the user can make space for more blocked messages, or null. */
  public @Nullable String remedy() {
    if (isFixed()) {
      if (unsettled.pending() >= MAX_FIXED_PENDING) {
        return null;
      }
      return unsettled.pendingBytes() >= memory.bytes()
          ? "raise memoryLimit"
          : "set a higher prefetch";
    }
    ConsumerChannel channel = state.channel();
    return channel == null ? null : channel.link().prefetchRemedy();
  }

  /** Returns whether the broker may send another message without an acknowledgement. */
  public boolean canMoreArrive() {
    return unsettled.unacknowledged() < unacknowledgedLimit();
  }

  /** Returns whether the consumer may poll a message although others may not start. */
  public boolean mayPoll() {
    int blocked = waiting.blocked();
    if (!isFixed()) {
      return rule.mayPoll(blocked, unsettled.waitingBytes());
    }
    return blocked - unsettled.pending() < Math.max(MIN_FIXED_BLOCKED, settings.prefetch())
        && unsettled.pending() < MAX_FIXED_PENDING
        && unsettled.pendingBytes() < memory.bytes();
  }

  /** Returns how long the rate limit makes it useless to poll a further message. */
  public long nanosUntilPollIsUseful(long now) {
    return rateLimits.isEmpty() ? 0 : rateLimits.nanosUntilLookingBehind(waiting.blocked(), now);
  }

  public void received(Received message, int size, int buffered, long now) {
    assert state.isLocked();
    stuckDetector.recordProgress(now);
    rule.received(now, size, buffered);
    if (singleMessageStart.isActive() && !message.isRetryCopy()) {
      singleMessageStart.received(message.deliveryCount(), now);
      if (singleMessageStart.isActive()) {
        limitRedeliveries(); // continues after the single messages
      }
      changed = true;
    }
    if (redeliveries.isActive() && !message.isRetryCopy() && !message.redelivered()) {
      redeliveries.end(); // the queue sends requeued messages first
      changed = true;
    }
  }

  /** Must be called when a handler was free, but the channel had no message. */
  public void handlerFoundNoMessage(long now) {
    assert state.isLocked();
    foundNoMessage = true;
    int all = allowedInHandlers();
    rule.setConfirming(waiting.blockedByConfirms());
    rule.starved(now, Math.max(1, all - unsettled.count(Stage.HANDLING)), all, waiting.blocked());
    if (singleMessageStart.isActive() && settings.pulls() && unsettled.unacknowledged() > 0) {
      singleMessageStart.setActive(false);
      changed = true;
    }
    if (redeliveries.isActive()) {
      redeliveries.wantsMoreThan(unsettled.count(Stage.HANDLING));
      changed = true;
    }
    if (!isFixed() && wanted() > lastWanted + lastWanted / 4) {
      changed = true; // the prefetch has grown too much to wait for the timer
    }
  }

  private int allowedInHandlers() {
    return Math.min(settings.maxInHandlers(), backOff.limit() * settings.batchSize());
  }

  /** Returns whether a free handler found no message since the last call of this method. */
  public boolean foundNoMessageSinceLastCall() {
    boolean found = foundNoMessage;
    foundNoMessage = false;
    return found;
  }

  /** Records how long the application took for a message that still counts as in its handler. */
  public void recordHandlerTime(long nanos, long now) {
    assert state.isLocked();
    stuckDetector.recordProgress(now);
    callsWithRaisedPrefetch = Math.max(0, callsWithRaisedPrefetch - 1);
    rule.handled(
        now, nanos, settings.pulls() ? unsettled.count(Stage.HANDLING) : allowedInHandlers());
    if (handlerNanos != rule.handlerNanos()) {
      changed |= handlerNanos == 0 && settings.ordering() != Ordering.NONE;
      handlerNanos = rule.handlerNanos();
    }
  }

  /** Such a call says little about the handler, so it counts only until another one has ended. */
  public void recordOutageCall(long nanos) {
    assert state.isLocked();
    outageCallNanos = Math.max(1, nanos);
  }

  /** Returns how much longer messages need to arrive because of the distance of the broker. */
  long travelNanos() {
    return (long) rule.travelNanos();
  }

  /** Returns the average time that a handler takes for a message; 0 if unknown. */
  public double handlerNanos() {
    return handlerNanos;
  }

  public void updateChannel() {
    assert !state.isLocked();
    updater.update();
  }

  public void updateChannelIfChanged() {
    if (changed) {
      updateChannel();
    }
  }

  /**
   * Adapts the prefetch. Called by the timer.
   *
   * @return whether the caller must {@link #warnOfSlowStart} when it has released the lock
   */
  public boolean adapt(long now, ConsumerChannel channel, Observation observation, int running) {
    assert state.isLocked();
    measure(now, channel, observation, running);
    return singleMessageStart.endIfDue(now) && running > 0;
  }

  public void warnOfSlowStart() {
    LOG.warn(
        "Consumer '{}' has received one message at a time for 10 s, because its first messages"
            + " were redelivered several times, as after crashes. It now uses all its handlers",
        settings.name());
  }

  /**
   * The consumer has prefetched more than it wants.
   *
   * @param keep how many messages may go on waiting in the channel
   * @param probing whether the consumer needs one message to test for the end of an outage
   */
  public record Excess(int keep, boolean probing) {}

  /** Returns null if the consumer wants all the messages that are buffered in its channel. */
  public @Nullable Excess excess(int buffered, long now) {
    int keep = wantsNothing(now) ? 0 : rule.ahead();
    return keep > 0 && !isTooMany(buffered)
        ? null
        : new Excess(keep, isProbing() && !isFixed() && !state.isPaused());
  }

  private boolean isTooMany(int buffered) {
    return !isFixed() && !settings.pulls() && raisedPrefetch() == 0 && rule.isTooMany(buffered);
  }

  private void measure(long now, ConsumerChannel channel, Observation observation, int running) {
    boolean stuck = stuckDetector.isStuck(now, running >= backOff.limit(), rule.handlerNanos());
    rule.setMaxBytes(memory.bytes());
    long roundTrip = channel.roundTrip().nanos();
    if (roundTrip > 0) { // until then, that of the previous connection applies
      rule.setRoundTrip(roundTrip);
    }
    rule.setConfirming(waiting.blockedByConfirms());
    rule.tick(
        now,
        new PrefetchRule.Sample(
            waiting.blocked(),
            unsettled.waitingBytes(),
            observation.waitingBytes(),
            stuck || backOff.rule().isOutage()));
    boolean hangs =
        running > 0
            && stuckDetector.nanosWithoutProgress(now)
                > settings.timeouts().handlerWarning().toNanos();
    // While backing off, further messages would only wait, and use a delivery at each restart.
    int staying =
        backOff.rule().isReduced(now) ? unsettled.count(Stage.DELAYED) : unsettled.failed();
    if (hangs || staying > 0) {
      singleMessageStart.setActive(false);
    }
  }
}
