package io.floatvalve.internal.consume;

import io.floatvalve.Event;
import io.floatvalve.internal.consume.container.Container;
import io.floatvalve.internal.consume.container.ContainerOpening;
import io.floatvalve.internal.consume.container.ContainerPolicy;
import io.floatvalve.internal.consume.container.DeadLetterCopies;
import io.floatvalve.internal.consume.diagnosis.ConsumerDiagnosis;
import io.floatvalve.internal.consume.diagnosis.ConsumerFindings;
import io.floatvalve.internal.consume.diagnosis.ConsumerStatusReader;
import io.floatvalve.internal.consume.diagnosis.IdleHandlers;
import io.floatvalve.internal.consume.handle.DeliveryHandler;
import io.floatvalve.internal.consume.handle.Dispatcher;
import io.floatvalve.internal.consume.handle.HandlerThreads;
import io.floatvalve.internal.consume.handle.HandlerTimeout;
import io.floatvalve.internal.consume.handle.PullQueue;
import io.floatvalve.internal.consume.handle.SingleCallTurns;
import io.floatvalve.internal.consume.lifecycle.ChannelCleanup;
import io.floatvalve.internal.consume.lifecycle.ChannelOpener;
import io.floatvalve.internal.consume.lifecycle.ConsumerCloser;
import io.floatvalve.internal.consume.lifecycle.ConsumerRecovery;
import io.floatvalve.internal.consume.lifecycle.HandlerWaits;
import io.floatvalve.internal.consume.limits.BackOffController;
import io.floatvalve.internal.consume.limits.BatchTurns;
import io.floatvalve.internal.consume.limits.ConsumerRateLimits;
import io.floatvalve.internal.consume.limits.LimitChangeLog;
import io.floatvalve.internal.consume.limits.PrefetchController;
import io.floatvalve.internal.consume.limits.RetryTurns;
import io.floatvalve.internal.consume.limits.RunningCalls;
import io.floatvalve.internal.consume.receive.Candidates;
import io.floatvalve.internal.consume.receive.ChannelPoller;
import io.floatvalve.internal.consume.receive.CrashGuard;
import io.floatvalve.internal.consume.receive.EarlierAttempts;
import io.floatvalve.internal.consume.receive.EarlyMessages;
import io.floatvalve.internal.consume.receive.ExcessRequeuer;
import io.floatvalve.internal.consume.receive.MessageSelector;
import io.floatvalve.internal.consume.receive.OrderCheck;
import io.floatvalve.internal.consume.receive.PrefetchAdjustment;
import io.floatvalve.internal.consume.settle.Acknowledger;
import io.floatvalve.internal.consume.settle.ConfirmWaits;
import io.floatvalve.internal.consume.settle.DeliverySettler;
import io.floatvalve.internal.consume.settle.FailureActions;
import io.floatvalve.internal.consume.settle.FailureHandler;
import io.floatvalve.internal.consume.settle.FailureHandler.DeadLetterStore;
import io.floatvalve.internal.consume.settle.FailurePolicy;
import io.floatvalve.internal.consume.settle.FailureRepublisher;
import io.floatvalve.internal.consume.settle.LocalRetries;
import io.floatvalve.internal.consume.settle.OutputConfirms;
import io.floatvalve.internal.consume.settle.PublishConfirms;
import io.floatvalve.internal.consume.settle.RetryPolicy;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerEvents;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.ConsumerTimer;
import io.floatvalve.internal.consume.state.FindingSource;
import io.floatvalve.internal.consume.state.HeldMessages;
import io.floatvalve.internal.consume.state.Receiver;
import io.floatvalve.internal.consume.state.TaskQueue;
import io.floatvalve.internal.consume.statistics.BlockedKeys;
import io.floatvalve.internal.consume.statistics.ConsumerStatistics;
import io.floatvalve.internal.consume.statistics.MissingKeys;
import io.floatvalve.internal.memory.ConsumerMemory;
import io.floatvalve.internal.memory.HeapBudget;
import io.floatvalve.internal.rate.RateLimits;
import io.floatvalve.internal.spi.Broker;
import io.floatvalve.internal.spi.ReceiveSession;
import io.floatvalve.internal.spi.start.StartupWait;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Creates the parts of one consumer, connects them, and starts them. No part knows this class. Each
 * gets only parts that were created before it, so the constructor is a map of the consumer, from
 * the bottom up.
 *
 * <p>The {@link ChannelPoller} takes a message from the channel, and the {@link MessageSelector}
 * decides when it may start. The {@link Dispatcher} calls the handler; a pull consumer has a {@link
 * PullQueue} instead. The {@link DeliverySettler} then has the message acknowledged, or passes it
 * to the {@link FailureHandler}. {@link ConsumerRecovery} replaces a channel that has closed. All
 * parts share the lock of {@link ConsumerState}.
 */
final class ConsumerEngine {
  // For those who control the consumer.
  final ConsumerSettings settings;
  final ConsumerState state;
  final ConsumerMemory memory;
  final HandlerWaits handlers;
  final ConsumerRecovery recovery;
  final ConsumerCloser closer;
  final ConsumerDiagnosis diagnosis;
  final ConsumerTestControl testControl;

  // For the receiver, which is created at the start.
  private final ConsumerContext context;
  private final HeldMessages held;
  private final RunningCalls calls;
  private final PrefetchController prefetch;
  private final ConsumerStatistics statistics;
  private final FailureHandler failures;
  private final DeliverySettler settler;
  private final PublishConfirms publishes;
  final CrashGuard crashes;
  final MessageSelector selector;
  final SingleCallTurns singleCalls;
  private final HandlerTimeout handlerTimeout;

  private final PeriodicChecks checks;

  ConsumerEngine(
      Consumer<Event> listener,
      Consumer<ConsumerEngine> onClosed,
      Broker broker,
      ConsumerSettings settings,
      @Nullable Container container,
      HeapBudget heap,
      ConsumerTimer timer,
      Executor threads,
      Executor handlerThreads,
      StartupWait startup) {
    long now = System.nanoTime();

    // The state.
    this.settings = settings;
    state = new ConsumerState(settings.ordering(), timer, this::runChecks);
    var events = new ConsumerEvents(settings.displayName(), listener);
    context = new ConsumerContext(settings, state, events, timer);
    held = HeldMessages.none(context);

    // The limits.
    var log = new LimitChangeLog(settings.displayName(), timer);
    memory = new ConsumerMemory(heap, settings.memoryLimit(), settings.maxInHandlers());
    var backOff = new BackOffController(context, log, now);

    var limits = new RateLimits(settings.rateLimits(), settings.batchSize() > 1, now);
    var rateLimits = new ConsumerRateLimits(settings, limits, now);
    prefetch = new PrefetchController(context, held, log, memory, backOff, rateLimits);
    var turns = new RetryTurns(context, held, backOff, rateLimits, prefetch, now);
    var batches = new BatchTurns(settings, rateLimits, prefetch);
    calls = new RunningCalls(context, backOff, turns, batches, now);

    // The statistics.
    var blockedKeys = new BlockedKeys(settings, held.keys(), backOff.maxOutage());
    var missingKeys = new MissingKeys(context);
    boolean hasQuotas = broker.hasQuotas();
    statistics =
        new ConsumerStatistics(context, held, backOff, blockedKeys, limits, hasQuotas, now);

    // Settling a message.
    var acknowledger = new Acknowledger(context, held, statistics);
    var retries = new LocalRetries(context, held, backOff, acknowledger);
    var republisher = new FailureRepublisher(context, held, log, statistics, acknowledger, retries);
    var actions =
        new FailureActions(context, prefetch, statistics, acknowledger, retries, republisher);
    var copies = new DeadLetterCopies(context, held, statistics, acknowledger, actions);
    var usual = new RetryPolicy(settings);
    FailurePolicy policy = container == null ? usual : new ContainerPolicy(usual, copies);
    DeadLetterStore deadLetters = settings.addsDeadLetters() ? copies : actions::deadLetter;
    failures =
        new FailureHandler(context, statistics, retries, republisher, policy, actions, deadLetters);
    var confirms = new ConfirmWaits(held);
    var outputs =
        new OutputConfirms(context, held, confirms, acknowledger, failures, handlerThreads);
    settler =
        new DeliverySettler(
            context, held, backOff, prefetch, turns, statistics, acknowledger, failures, outputs);
    publishes = new PublishConfirms(context, held, calls, prefetch, confirms, settler);

    // Receiving a message.
    ReceiveSession session = broker.newReceiveSession();
    var attempts = new EarlierAttempts();
    crashes = new CrashGuard(context, held, session);
    var order = new OrderCheck(context, held, missingKeys);
    var early = new EarlyMessages(context, held, prefetch, acknowledger);
    var poller =
        new ChannelPoller(
            context,
            held,
            attempts,
            memory,
            prefetch,
            statistics,
            retries,
            early,
            confirms,
            settler,
            order);
    var candidates = new Candidates(context, held, backOff, turns, poller);
    selector =
        new MessageSelector(
            context, held, backOff, batches, statistics, acknowledger, crashes, order, candidates);
    var requeuer =
        new ExcessRequeuer(
            context, held, backOff, prefetch, statistics, acknowledger, actions, poller);
    var adjustment = new PrefetchAdjustment(context, calls, prefetch, requeuer);

    // Handling a message. The dispatcher follows at the start.
    singleCalls = new SingleCallTurns(context, rateLimits, statistics);
    handlerTimeout = new HandlerTimeout(context, threads, settler);

    // The channel.
    handlers = new HandlerWaits(context, held, calls);
    ChannelOpener.Conditions conditions =
        container == null
            ? ChannelOpener.Conditions.NONE
            : new ContainerOpening(container, settings, statistics);
    var opener = new ChannelOpener(context, session, memory, prefetch, conditions, hasQuotas);
    var cleanup =
        new ChannelCleanup(context, held, attempts, statistics, acknowledger, settler, selector);
    recovery =
        new ConsumerRecovery(
            context, threads, startup, prefetch, statistics, handlers, opener, cleanup);
    closer =
        new ConsumerCloser(context, held, handlers, opener, cleanup, () -> onClosed.accept(this));

    // The diagnosis.
    var idle =
        new IdleHandlers(context, held, backOff, calls, prefetch, missingKeys, poller, selector);
    var status = new ConsumerStatusReader(context, held, backOff, calls, statistics, recovery);
    List<FindingSource> sources =
        List.of(recovery, republisher, copies, outputs, publishes, handlerTimeout, early);
    var findings =
        new ConsumerFindings(context, held, backOff, prefetch, blockedKeys, poller, idle, sources);
    diagnosis =
        new ConsumerDiagnosis(
            context, held, memory, prefetch, statistics, opener, status, findings, now);

    checks =
        new PeriodicChecks(
            context,
            held,
            backOff,
            statistics,
            failures,
            crashes,
            adjustment,
            handlerTimeout,
            diagnosis,
            now);
    testControl =
        new ConsumerTestControl(
            context, held, backOff, calls, prefetch, failures, selector, handlers, cleanup,
            recovery);
  }

  private boolean runChecks(long now) {
    return checks.run(now);
  }

  /** Opens the channel. The broker sends no messages before {@link #start}. */
  void open() {
    recovery.start();
    state.startChecks();
  }

  /**
   * Returns the threads for what has waited for the confirms of a handler's publishes. One thread
   * is quickest, and keeps the acknowledgements in order. But the callbacks of an interceptor can
   * be slow, so they get as many threads as the handlers.
   */
  Executor afterConfirms(Executor threads, boolean intercepted) {
    return new TaskQueue(intercepted ? settings.concurrency() : 1, threads, context.timer());
  }

  /** Starts to receive messages, and to pass them to a handler. */
  void start(HandlerThreads threads, DeliveryHandler handler) {
    DeliveryHandler timed = handlerTimeout.around(handler);
    start(
        new Dispatcher(
            context, threads, calls, prefetch, failures, settler, publishes, crashes, selector,
            timed));
  }

  /** Starts to receive messages, which the application polls from the returned queue. */
  PullQueue startPull() {
    PullQueue queue = new PullQueue(context, held, prefetch, statistics, crashes, selector);
    start(queue);
    return queue;
  }

  private void start(Receiver receiver) {
    state.start(receiver);
    prefetch.updateChannel();
    state.wake();
  }
}
