package io.floatvalve.internal.consume;

import static io.floatvalve.internal.consume.lifecycle.ConsumerCloser.timeLeft;

import io.floatvalve.BatchHandler;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Event;
import io.floatvalve.PullConsumer;
import io.floatvalve.internal.base.Daemons;
import io.floatvalve.internal.consume.container.Container;
import io.floatvalve.internal.consume.diagnosis.ConsumerMetricsSource;
import io.floatvalve.internal.consume.handle.BatchCall;
import io.floatvalve.internal.consume.handle.DeliveryHandler;
import io.floatvalve.internal.consume.handle.HandlerChain;
import io.floatvalve.internal.consume.handle.HandlerThreads;
import io.floatvalve.internal.consume.lifecycle.HandlerWaits;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.ConsumerTimer;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.health.BrokerStatisticsReader;
import io.floatvalve.internal.health.Explanation;
import io.floatvalve.internal.memory.HeapBudget;
import io.floatvalve.internal.spi.Broker;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.Timeouts;
import io.floatvalve.internal.spi.start.StartupWait;
import io.floatvalve.internal.util.SharedThreads;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * All consumers of one {@code Messaging} object. This class creates and registers them, owns the
 * timer and the thread pools that they share, and pauses, resumes, drains or closes them together.
 * It can also suspend them, which pauses them and closes their channels until they resume. A
 * consumer that starts during a pause or a suspension is paused or suspended too. This class is the
 * entry point of this package for the rest of the SDK.
 */
public final class Consumers {
  private static final Logger LOG = LoggerFactory.getLogger(Consumers.class);

  private static final int CLOSERS = 16;
  private static final int MAX_WARNINGS = 100;
  private static final Duration IDLE_TIME = Duration.ofSeconds(10);

  final Broker broker;
  private final Consumer<Event> events;
  private final StartupWait startup;
  final Timeouts timeouts;
  private final ConsumerTimer timer = new ConsumerTimer();
  private final SharedThreads handlerThreads = new SharedThreads("floatvalve-handler", IDLE_TIME);
  // For the tasks that are too slow for the timer.
  private final SharedThreads recoveryThreads =
      new SharedThreads("floatvalve-reconnect", IDLE_TIME);
  private final Set<ConsumerEngine> consumers = ConcurrentHashMap.newKeySet();
  private final Set<String> warnings = ConcurrentHashMap.newKeySet();
  private final HeapBudget heap;
  private volatile Consumer<ConsumerMetricsSource> onOpen = consumer -> {};
  private volatile Consumer<ConsumerMetricsSource> onClose = consumer -> {};
  private volatile boolean closed;
  private volatile @Nullable BiConsumer<String, ConsumerBuilder<?>> overrides;
  private volatile boolean paused;
  private volatile boolean suspended;

  /**
   * Starts no threads until a consumer is opened.
   *
   * @param events receives events; must not block
   * @param startup limits how long the start of a consumer waits for the broker
   */
  public Consumers(
      Broker broker,
      Consumer<Event> events,
      StartupWait startup,
      Timeouts timeouts,
      HeapBudget heap) {
    this.heap = heap;
    this.timeouts = timeouts;
    this.broker = broker;
    this.startup = startup;
    this.events = events;
  }

  /** Sets a function that gets the name and the builder of each consumer before it opens. */
  public void setOverrides(BiConsumer<String, ConsumerBuilder<?>> overrides) {
    this.overrides = overrides;
  }

  void applyOverrides(String name, ConsumerBuilder<?> builder) {
    BiConsumer<String, ConsumerBuilder<?>> current = overrides;
    if (current != null) {
      current.accept(name, builder);
    }
  }

  /** Returns whether Spring's properties apply to these consumers. */
  boolean hasOverrides() {
    return overrides != null;
  }

  /** Logs a warning about a setting, but not again when the consumer is restarted. */
  void warnOnce(String text) {
    if (warnings.size() < MAX_WARNINGS && warnings.add(text)) {
      LOG.warn("{}", text);
    }
  }

  /** Sets the object from which health checks read the broker's own statistics. */
  public void setStatisticsReader(BrokerStatisticsReader statisticsReader) {
    timer.setStatisticsReader(statisticsReader);
  }

  /** Sets the callbacks for each consumer that is opened or closed from now on. */
  public void observe(
      Consumer<ConsumerMetricsSource> opened, Consumer<ConsumerMetricsSource> closed) {
    onOpen = opened;
    onClose = closed;
  }

  /** Describes the state and the problems of each consumer. */
  public List<Explanation> explain() {
    List<Explanation> all = new ArrayList<>();
    consumers.forEach(each -> all.add(each.diagnosis.explain()));
    return all;
  }

  /** Like {@link #explain}, but also takes the stacks of slow handlers. */
  public List<Explanation> explainWithStacks() {
    return consumers.stream().map(each -> each.diagnosis.explainWithStacks()).toList();
  }

  /** {@code handler} gets the threads for what has waited for confirms. */
  RunningConsumer start(
      ConsumerSettings settings,
      @Nullable Container container,
      HandlerChain<?> chain,
      Function<Executor, DeliveryHandler> handler) {
    ConsumerEngine engine = open(settings, container);
    return start(
        engine, handler.apply(engine.afterConfirms(handlerThreads, chain.hasInterceptor())));
  }

  <T> RunningConsumer startBatches(
      ConsumerSettings settings, HandlerChain<T> chain, BatchHandler<T> handler) {
    ConsumerEngine engine = open(settings, null);
    Executor threads = engine.afterConfirms(handlerThreads, chain.hasInterceptor());
    return start(
        engine,
        BatchCall.forEachBatch(chain, handler, threads, engine.singleCalls, this::runShortlyLater));
  }

  private RunningConsumer start(ConsumerEngine engine, DeliveryHandler handler) {
    engine.start(new HandlerThreads(handlerThreads, engine.settings.executor()), handler);
    return new RunningConsumer(engine);
  }

  <T> PullConsumer<T> startPull(
      ConsumerSettings settings, Function<InboundDelivery, @Nullable Delivery<T>> decoder) {
    ConsumerEngine engine = open(settings, null);
    return new RunningPullConsumer<>(engine, engine.startPull(), decoder);
  }

  private ConsumerEngine open(ConsumerSettings settings, @Nullable Container container) {
    if (closed) {
      throw closed();
    }
    ConsumerEngine engine =
        new ConsumerEngine(
            events,
            this::unregister,
            broker,
            settings,
            container,
            heap,
            timer,
            recoveryThreads,
            handlerThreads,
            startup);
    engine.open();
    onOpen.accept(engine.diagnosis);
    engine.memory.open(LOG::warn);
    consumers.add(engine);
    if (closed) {
      engine.closer.closeWithin(settings.timeouts().channelClose());
      throw closed();
    }
    if (paused) {
      engine.state.pause();
    }
    if (suspended) {
      engine.recovery.suspension().begin();
    }
    return engine;
  }

  private static BrokerException closed() {
    return new BrokerException(BrokerException.Kind.CLOSED, "messaging is closed", null);
  }

  /** Runs a task that may block, after 2 ms. */
  private void runShortlyLater(Runnable task) {
    timer.runAfter(() -> handlerThreads.execute(task), 2_000_000);
  }

  private void unregister(ConsumerEngine engine) {
    onClose.accept(engine.diagnosis);
    consumers.remove(engine);
    engine.memory.close();
  }

  /**
   * Pauses all consumers, and waits until no handler is running. Consumers that are started later
   * are paused, too. Returns false if handlers are still running after the timeout.
   */
  public boolean pause(Duration timeout) {
    paused = true;
    long deadline = System.nanoTime() + timeout.toNanos();
    consumers.forEach(each -> each.state.pause());
    return HandlerWaits.awaitAll(consumers.stream().map(each -> each.handlers).toList(), deadline);
  }

  /**
   * Pauses all consumers, and closes their channels until {@link #resume}. After the timeout, that
   * continues in the background.
   */
  public void suspend(Duration timeout) {
    long deadline = System.nanoTime() + timeout.toNanos();
    boolean unused = pause(Duration.ZERO);
    suspended = true;
    consumers.forEach(each -> each.recovery.suspension().begin());
    consumers.forEach(each -> each.recovery.suspension().await(deadline));
  }

  /** For tests without a broker. */
  public List<ConsumerTestControl> testControls() {
    return consumers.stream().map(each -> each.testControl).toList();
  }

  /** Continues to handle messages after {@link #pause}. */
  public void resume() {
    paused = false;
    suspended = false;
    consumers.forEach(each -> each.recovery.resume());
  }

  /**
   * If a handler calls this method, {@code pause} and {@code close} do not wait for this handler.
   * Otherwise a handler that closes its consumer would wait for itself.
   *
   * @return a task that restores the normal behavior
   */
  public Runnable ignoreHandlersOfCaller() {
    List<HandlerWaits> ignoring =
        consumers.stream().map(each -> each.handlers).filter(HandlerWaits::ignoreCaller).toList();
    return () -> ignoring.forEach(HandlerWaits::stopIgnoringCaller);
  }

  /** Returns whether the calling thread runs a handler. */
  public boolean isCalledByHandler() {
    return consumers.stream().anyMatch(each -> each.handlers.isCalledByHandler());
  }

  /**
   * Stops receiving messages, requeues messages that no handler has started, and waits for running
   * handlers. All consumers do this at the same time. Messages can still be acknowledged until
   * {@link #closeWithin}.
   *
   * @param timeout the maximum time for all consumers together
   * @return false if messages are still unacknowledged
   */
  public boolean drain(Duration timeout) {
    closed = true;
    long deadline = System.nanoTime() + timeout.toNanos();
    AtomicBoolean complete = new AtomicBoolean(true);
    forEach(
        engine -> {
          if (!engine.closer.drainOnce(timeLeft(deadline))) {
            complete.set(false);
          }
        });
    return complete.get();
  }

  /**
   * Ignores the results of the calls that still run, so that none acknowledges its message after a
   * closed publisher has rejected what it wanted to send. Does not wait for the broker.
   */
  public void giveUpHandlers() {
    consumers.forEach(engine -> engine.closer.giveUpHandlers());
  }

  /**
   * Closes all consumers at the same time, and ends the threads. Further calls have no effect.
   *
   * @param timeout the maximum time for all consumers together
   */
  public void closeWithin(Duration timeout) {
    closed = true;
    long deadline = System.nanoTime() + timeout.toNanos();
    forEach(engine -> engine.closer.closeWithin(timeLeft(deadline)));
    timer.close();
    recoveryThreads.close();
    handlerThreads.close();
  }

  /** Runs a task for each consumer. Uses several threads, because the tasks may block. */
  private void forEach(Consumer<ConsumerEngine> task) {
    List<ConsumerEngine> all = new ArrayList<>(consumers);
    all.forEach(each -> each.state.stopReceiving());
    var left = new ConcurrentLinkedQueue<>(all);
    Runnable worker =
        () -> {
          for (ConsumerEngine each = left.poll(); each != null; each = left.poll()) {
            task.accept(each);
          }
        };
    List<Thread> helpers = new ArrayList<>();
    for (int i = 1; i < Math.min(CLOSERS, all.size()); i++) {
      Thread thread = Daemons.named("floatvalve-close-" + i, worker);
      try {
        thread.start();
        helpers.add(thread);
      } catch (Throwable e) { // such as an OutOfMemoryError: continue with fewer threads
        break;
      }
    }
    worker.run();
    try {
      for (Thread each : helpers) {
        each.join();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
