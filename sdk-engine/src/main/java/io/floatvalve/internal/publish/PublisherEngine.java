package io.floatvalve.internal.publish;

import io.floatvalve.Event;
import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.NotSent;
import io.floatvalve.internal.health.BrokerStatisticsReader;
import io.floatvalve.internal.health.Explanation;
import io.floatvalve.internal.health.PublisherStatus;
import io.floatvalve.internal.health.RateMonitor;
import io.floatvalve.internal.latency.LatencySnapshot;
import io.floatvalve.internal.memory.HeapBudget;
import io.floatvalve.internal.memory.PublisherMemory;
import io.floatvalve.internal.publish.admit.AdmissionRule;
import io.floatvalve.internal.publish.admit.DelayCause;
import io.floatvalve.internal.publish.admit.RateLimitWait;
import io.floatvalve.internal.publish.admit.SendQueueAdmission;
import io.floatvalve.internal.publish.confirm.ConfirmTracker;
import io.floatvalve.internal.publish.confirm.OutcomeDecider;
import io.floatvalve.internal.publish.confirm.OutcomeWaiters;
import io.floatvalve.internal.publish.confirm.PublishTimeouts;
import io.floatvalve.internal.publish.confirm.WindowController;
import io.floatvalve.internal.publish.diagnosis.PublisherHistory;
import io.floatvalve.internal.publish.diagnosis.PublisherStatusReader;
import io.floatvalve.internal.publish.message.CallbackQueue;
import io.floatvalve.internal.publish.message.PendingPublish;
import io.floatvalve.internal.publish.message.PublisherSettings;
import io.floatvalve.internal.publish.message.SendQueue;
import io.floatvalve.internal.publish.message.SharedDeadline;
import io.floatvalve.internal.publish.send.ChannelListener;
import io.floatvalve.internal.publish.send.ChannelMonitor;
import io.floatvalve.internal.publish.send.PublisherCloser;
import io.floatvalve.internal.publish.send.PublisherRecovery;
import io.floatvalve.internal.publish.send.SendLoop;
import io.floatvalve.internal.publish.state.FailFastRule;
import io.floatvalve.internal.publish.state.OutcomeCounter;
import io.floatvalve.internal.publish.state.PublishLatency;
import io.floatvalve.internal.publish.state.PublisherChannel;
import io.floatvalve.internal.publish.state.PublisherChannels;
import io.floatvalve.internal.publish.state.PublisherContext;
import io.floatvalve.internal.publish.state.PublisherLock;
import io.floatvalve.internal.publish.threads.PublisherThreads;
import io.floatvalve.internal.publish.threads.UnfinishedPublishes;
import io.floatvalve.internal.rate.BrokerLimitDetector;
import io.floatvalve.internal.rate.RateLimits;
import io.floatvalve.internal.rate.Usage;
import io.floatvalve.internal.spi.Broker;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.PublishLink;
import io.floatvalve.internal.spi.Timeouts;
import io.floatvalve.internal.spi.start.StartupWait;
import io.floatvalve.internal.util.HandlerPublishes;
import io.floatvalve.internal.util.Ticker;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * One publisher, for any broker: it takes messages, and gives each exactly one outcome. This class
 * creates the parts that do the work, and is the way in to them. No part knows it. Each gets only
 * parts that were created before it, so the constructor is a map of the publisher, from the bottom
 * up. Three calls lead back up, and they follow the constructor: to listen to a new channel, to run
 * the timer's checks, and to release the lock.
 *
 * <p>The comment of the package describes the way of a message. Thread-safe.
 */
public final class PublisherEngine implements AutoCloseable {
  private static final long SHORT_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(2);

  private final PublisherContext context;
  private final PublisherSettings settings;
  private final Broker broker;
  private final PublisherLock lock;
  private final Ticker.Entry ticks;
  private final PendingPublish.Owner owner;
  private final Runnable scheduledRun;

  // the parts, whose state is guarded by the lock
  private final SendQueue queue = new SendQueue();
  private final PublisherMemory memory;
  private final FailFastRule failFast;
  private final SendQueueAdmission admission;
  private final OutcomeWaiters waits;
  private final OutcomeDecider decider;
  private final PublishTimeouts deadlines;
  private final WindowController window;
  private final PublisherRecovery recovery;
  private final ChannelMonitor monitor;
  private final SendLoop sending;
  private final PublisherStatusReader reader;
  private final PublisherCloser closer;
  private final PeriodicChecks checks;

  PublisherEngine(
      PublisherSettings settings,
      Broker broker,
      Consumer<Event> events,
      StartupWait startup,
      Timeouts timeouts,
      HeapBudget heap,
      PublisherThreads threads,
      BrokerStatisticsReader statistics,
      Consumer<PublisherEngine> onClosed) {
    long now = System.nanoTime();
    String name = "publisher '" + settings.name() + "'";
    this.settings = settings;
    this.broker = broker;
    long timeoutNanos = settings.timeout().toNanos();

    // The state and the statistics.
    memory = new PublisherMemory(heap, settings.memoryLimit());
    var callbacks = new CallbackQueue(memory);
    failFast = new FailFastRule(settings);
    ticks = threads.newTicks(this::runChecks);
    lock = new PublisherLock(this::release, failFast, ticks);
    var channels =
        new PublisherChannels(lock, new PublisherChannel(0, settings, lock, memory, broker));
    var latency = new PublishLatency(lock.plain());
    var outcomes = new OutcomeCounter(now);
    var history = new PublisherHistory(latency, timeouts.stallWarning(), now);
    var brokerLimit = new BrokerLimitDetector(broker.hasQuotas(), now);
    var limits = new RateLimits(settings.rateLimits(), now);
    var throttling = new RateMonitor(name, true, brokerLimit, limits, now);
    context =
        new PublisherContext(
            name,
            settings,
            lock,
            queue,
            channels,
            memory,
            outcomes,
            latency,
            throttling,
            threads,
            ticks,
            events);

    // Accepting a message.
    var rateLimitWait = new RateLimitWait(context, limits);
    var delayCause = new DelayCause(context, rateLimitWait);
    admission = new SendQueueAdmission(context, limits, rateLimitWait, failFast, delayCause);

    // Its outcome.
    waits = new OutcomeWaiters(context);
    decider = new OutcomeDecider(context, failFast, waits);
    deadlines = new PublishTimeouts(context, delayCause, admission, decider, now);
    owner =
        new PendingPublish.Owner(
            name, timeoutNanos, decider::progressNanos, memory, callbacks, waits);

    // The channel, and sending on it.
    window = new WindowController(context, delayCause, admission);
    recovery =
        new PublisherRecovery(
            context,
            broker,
            startup,
            timeouts.open(),
            this::newListener,
            admission,
            decider,
            failFast);
    monitor = new ChannelMonitor(context, failFast, recovery);
    sending =
        new SendLoop(
            context, limits, rateLimitWait, delayCause, admission, waits, decider, recovery);
    scheduledRun = () -> sending.run(false);

    // Watching and closing.
    reader = new PublisherStatusReader(context, history, statistics, admission, decider, callbacks);
    checks =
        new PeriodicChecks(
            context,
            failFast,
            history,
            delayCause,
            admission,
            deadlines,
            sending,
            recovery,
            monitor,
            reader);
    closer =
        new PublisherCloser(
            context, callbacks, delayCause, admission, decider, () -> onClosed.accept(this));
  }

  private PublishLink.Listener newListener(PublisherChannel channel) {
    var tracker = new ConfirmTracker(context, channel, decider, window);
    return new ChannelListener(context, channel, tracker, monitor);
  }

  private boolean runChecks(long now) {
    return checks.run(now);
  }

  /**
   * Runs at each {@link PublisherLock#unlock}. Hands over the decided outcomes, releases the lock,
   * and then wakes waiting threads, flushes buffers and schedules sending.
   */
  private void release(Lock held) {
    PendingPublish.Waiter waiter = waits.removeThreadsToWake();
    PublisherChannel buffering = waits.removeChannelToFlush();
    boolean started = sending.tryStart();
    decider.dispatch();
    memory.setUsed(admission.usedBytes() + (long) queue.size() * AdmissionRule.OVERHEAD_BYTES);
    if (broker.copiesPayloads()) {
      memory.setCopied(admission.usedBytes() - queue.bytes());
    }
    held.unlock();
    while (waiter != null) {
      waiter.wake();
      waiter = waiter.next();
    }
    if (buffering != null) {
      buffering.link().flushAsync();
    }
    if (started) {
      context.threads().sender().schedule(scheduledRun);
    }
  }

  /**
   * Opens the first channel. If the broker cannot be reached, the attempts continue in the
   * background.
   *
   * @throws BrokerException if the broker rejects the channel
   */
  void open() {
    try {
      recovery.open();
    } catch (BrokerException e) {
      closer.closeChannel(System.nanoTime());
      throw e;
    }
  }

  /** Publishes a message. See {@link io.floatvalve.Publisher#publishAsync(Message)}. */
  public CompletableFuture<PublishOutcome> publish(Message message) {
    long now = System.nanoTime();
    return publish(create(message, now, now, !settings.timeoutIsDeadline()), null);
  }

  /**
   * Publishes a message. Its latency is measured from {@code intendedNanos}. See {@link
   * io.floatvalve.Publisher#publishAsync(Message, long)}.
   */
  public CompletableFuture<PublishOutcome> publish(Message message, long intendedNanos) {
    long now = System.nanoTime();
    long intended = intendedNanos - now > 0 ? now : intendedNanos;
    return publish(create(message, intended, now, !settings.timeoutIsDeadline()), null);
  }

  /**
   * Publishes a message whose callbacks run under the lock, and so must only pass the outcome on.
   */
  CompletableFuture<PublishOutcome> publishHidden(Message message, long intendedNanos) {
    long now = System.nanoTime();
    PendingPublish pending = create(message, intendedNanos, now, !settings.timeoutIsDeadline());
    pending.setHidden(true);
    return publish(pending, null);
  }

  /** Publishes a message that is part of a handler's work. */
  PendingPublish publishFor(HandlerPublishes.Share share, Message message, long intendedNanos) {
    long now = System.nanoTime();
    long intended = intendedNanos - now > 0 ? now : intendedNanos;
    PendingPublish pending = create(message, intended, now, !settings.timeoutIsDeadline());
    pending.setOfHandler(share);
    return publish(pending, null);
  }

  /** An interceptor can also return the future of another publisher. */
  @SuppressWarnings("ReferenceEquality") // each publisher has one such object
  boolean owns(PendingPublish pending) {
    return pending.owner() == owner;
  }

  /** See {@link PendingPublish#reportTo}. */
  boolean reportTo(HandlerPublishes.Share share, PendingPublish pending) {
    lock.lock();
    try {
      return pending.reportTo(share);
    } finally {
      lock.unlock();
    }
  }

  /** Publishes one of the messages of a {@code publishAll}. */
  CompletableFuture<PublishOutcome> publish(Message message, SharedDeadline deadline) {
    long now = System.nanoTime();
    return publish(create(message, now, now, true), deadline);
  }

  private PendingPublish publish(PendingPublish pending, @Nullable SharedDeadline shared) {
    boolean callerWaits = pending.callerWaits() || shared != null;
    pending.setKeepsJvmAlive(!callerWaits && !Thread.currentThread().isDaemon());
    NotSent rejected = callerWaits ? null : admission.awaitCallbacks(pending);
    boolean queued;
    boolean runHere;
    lock.lock();
    try {
      queued = enqueue(pending, shared, rejected);
      runHere = queued && (sending.tryStartOnCaller() || sending.tryStartAlone(pending));
    } finally {
      lock.unlock();
    }
    if (!queued) {
      pending.completeWithOutcome();
    } else if (runHere) {
      sending.run(true);
    }
    if (queued && pending.keepsJvmAlive()) {
      context.threads().keepAlive().messageQueued();
    }
    return pending;
  }

  /**
   * Publishes a message whose caller will wait for the outcome, and not longer than the timeout.
   */
  CompletableFuture<PublishOutcome> publishAwaited(Message message) {
    long now = System.nanoTime();
    PendingPublish pending = create(message, now, now, false);
    pending.setCallerWaits(true);
    try {
      return publish(pending, null);
    } finally {
      context.threads().sender().endTurn();
    }
  }

  private PendingPublish create(
      Message message, long intendedNanos, long now, boolean timeoutRestarts) {
    Objects.requireNonNull(message, "message");
    PendingPublish pending = new PendingPublish(message, intendedNanos, now, owner);
    pending.setTimeoutRestarts(timeoutRestarts);
    HandlerPublishes call = HandlerPublishes.ofThisThread();
    pending.setByHandler(call != null);
    pending.setOrderedInput(call != null && settings.partOfHandlers() ? call.orderedInput() : null);
    return pending;
  }

  /**
   * Publishes the first messages of a list while it takes the lock only once. Waits for space in
   * the send queue only for the first message.
   *
   * @return the futures of at least one message. They must get no callbacks
   */
  List<PendingPublish> publishSome(List<Message> messages, SharedDeadline deadline) {
    List<PendingPublish> taken = new ArrayList<>(messages.size());
    long now = System.nanoTime();
    boolean runHere;
    lock.lock();
    try {
      for (Message message : messages) {
        if (!taken.isEmpty() && !admission.hasSpace(message, now)) {
          break; // nothing is sent before `unlock`, so waiting could be endless
        }
        PendingPublish pending = create(message, now, now, true);
        pending.setHidden(true);
        taken.add(pending);
        if (!enqueue(pending, deadline, null)) {
          pending.completeWithOutcome();
        }
        now = pending.queuedNanos();
      }
      runHere = sending.tryStartOnCaller();
    } finally {
      lock.unlock();
    }
    if (runHere) {
      sending.run(true);
    }
    return taken;
  }

  /** Waits for space in the send queue. Returns false if the message got an outcome instead. */
  private boolean enqueue(
      PendingPublish pending, @Nullable SharedDeadline shared, @Nullable NotSent rejected) {
    if (shared != null) {
      pending.setDeadlineNanos(shared.next(pending.deadlineNanos(), decider.progressNanos()));
    }
    if (queue.size() > 0 || pending.deadlineNanos() - pending.calledNanos() < SHORT_TIMEOUT_NANOS) {
      ticks.wake();
    } else {
      ticks.wakeLater(); // the confirm usually arrives before the timer has anything to do
    }
    failFast.messageArrived(pending.calledNanos());
    NotSent notSent;
    try {
      notSent = rejected == null ? admission.awaitSpace(pending) : rejected;
    } catch (Throwable e) { // such as an OutOfMemoryError; the message must not count as waiting
      failFast.messageEnded();
      throw e;
    }
    if (shared != null) {
      shared.update(pending.deadlineNanos(), decider.progressNanos());
    }
    if (notSent == null) {
      queue.add(pending);
      deadlines.add(pending);
    } else {
      pending.setOutcome(notSent);
      failFast.messageEnded();
      context.outcomes().count(notSent);
      context.latency().recordUnconfirmed(System.nanoTime() - pending.intendedNanos(), false);
    }
    return notSent == null;
  }

  /** Returns why the current channel cannot send a message. Null if it can, or there is none. */
  @Nullable String refusal(Message message) {
    return lock.read(() -> Optional.ofNullable(context.channels().current()))
        .map(channel -> channel.link().refusal(message))
        .orElse(null);
  }

  /** See {@link PublisherLock#read}. */
  <T> T read(Supplier<T> value) {
    return lock.read(value);
  }

  /** See {@link OutcomeDecider#progressNanos}. */
  long progressNanos() {
    return decider.progressNanos();
  }

  public PublisherSettings settings() {
    return settings;
  }

  PublisherMemory memory() {
    return memory;
  }

  long timeoutNanos() {
    return owner.timeoutNanos();
  }

  /** See {@code OutcomeDispatcher.aboutToBlock}. */
  void aboutToBlock() {
    context.threads().dispatcher().aboutToBlock();
  }

  Ticker.Entry ticks() {
    return ticks;
  }

  UnfinishedPublishes unfinished() {
    return closer.unfinished();
  }

  /**
   * Waits until all messages published before this call have an outcome, and the callbacks of their
   * futures have run. If the thread is interrupted, this method stops waiting and keeps the
   * interrupt status.
   *
   * @return how many messages still have no outcome, or have unfinished callbacks; 0 for success
   */
  public long flush(Duration timeout) {
    return closer.flush(timeout);
  }

  @Override
  public void close() {
    boolean unused = closer.closeWithin(settings.timeout(), !settings.timeoutIsDeadline());
  }

  /**
   * Closes the publisher. Waits for the outcomes of its messages.
   *
   * @return false if messages had no outcome when the timeout expired
   */
  public boolean closeWithin(Duration timeout) {
    return closer.closeWithin(timeout, false);
  }

  /** Returns the recent message rates, to compare them with the rate limits. */
  public Usage usage() {
    return lock.read(() -> context.throttling().usage(System.nanoTime()));
  }

  /** Returns the state and the counters. */
  public PublisherStatus status() {
    return lock.read(() -> reader.status(System.nanoTime()));
  }

  /** Diagnoses the publisher. Does not wait for the broker. */
  public Explanation explain() {
    return reader.explain();
  }

  /** Returns the codes of the findings that are known without a request to the broker. */
  public List<String> findingCodes() {
    return reader.findingCodes();
  }

  /** Returns the latencies since the publisher was opened. */
  public LatencySnapshot latency() {
    return context.latency().snapshot();
  }

  @Override
  public String toString() {
    return context.name();
  }
}
