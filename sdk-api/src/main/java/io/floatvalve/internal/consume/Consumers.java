package io.floatvalve.internal.consume;

import io.floatvalve.Event;
import io.floatvalve.internal.consume.ForTests.PullConsumer;
import io.floatvalve.internal.consume.ForTests.SettlementConsumer;
import io.floatvalve.internal.event.Events;
import io.floatvalve.internal.health.BrokerStatisticsReader;
import io.floatvalve.internal.health.Explanation;
import io.floatvalve.internal.latency.LatencySnapshot;
import io.floatvalve.internal.rate.Usage;
import io.floatvalve.internal.spi.Broker;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.Ordering;
import io.floatvalve.internal.spi.StartupWait;
import io.floatvalve.internal.spi.Timeouts;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Creates the consumers of a connection, and runs the threads that they share. */
public final class Consumers {
  private static final int CLOSERS = 16;

  private final Broker broker;
  private final Consumer<Event> events;
  private final StartupWait startup;
  private final Timeouts timeouts;
  private final ConsumerTimer timer = new ConsumerTimer();
  private final SharedThreads handlerThreads = new SharedThreads("floatvalve-handler");
  private final SharedThreads recoveryThreads = new SharedThreads("floatvalve-reconnect");
  private final Set<ConsumerEngine> consumers = ConcurrentHashMap.newKeySet();
  private volatile boolean closed;
  private volatile boolean paused;

  /**
   * Starts no threads until a consumer is opened.
   *
   * @param events receives events; must not block
   * @param startup limits how long the start of a consumer waits for the broker
   */
  public Consumers(Broker broker, Consumer<Event> events, StartupWait startup, Timeouts timeouts) {
    this.timeouts = timeouts;
    this.broker = broker;
    this.startup = startup;
    this.events = events;
  }

  /** Sets the object from which health checks read the broker's own statistics. */
  public void setStatisticsReader(BrokerStatisticsReader statisticsReader) {
    timer.setStatisticsReader(statisticsReader);
  }

  /**
   * The current numbers of a consumer, for metrics.
   *
   * @param consumer an object that identifies the consumer
   */
  public record Statistics(
      Object consumer, String name, ConsumerStatus status, Usage usage, LatencySnapshot latency) {}

  public List<Statistics> statistics() {
    List<Statistics> all = new ArrayList<>();
    consumers.forEach(
        each ->
            all.add(
                new Statistics(
                    each, each.settings().name(), each.status(), each.usage(), each.latency())));
    return all;
  }

  /** Describes the state and the problems of each consumer. */
  public List<Explanation> explain() {
    List<Explanation> all = new ArrayList<>();
    consumers.forEach(each -> all.add(each.explain()));
    return all;
  }

  void report(Event.Type type, String source, String text, @Nullable Throwable cause) {
    events.accept(Events.of(type, source, text, cause));
  }

  /** Opens a consumer for tests. */
  public io.floatvalve.internal.consume.ForTests.Consumer open(ConsumerSettings settings) {
    return new SettlementConsumer(this, open(settings, concurrency(settings), false));
  }

  /** Opens a pull consumer for tests. */
  public PullConsumer openPull(ConsumerSettings settings) {
    return new SettlementConsumer(this, startPull(settings).engine());
  }

  ConsumerEngine start(ConsumerSettings settings, Dispatcher.Handler handler) {
    ConsumerEngine engine = open(settings, concurrency(settings), false);
    startDispatcher(engine, handler);
    return engine;
  }

  private static int concurrency(ConsumerSettings settings) {
    return settings.ordering() == Ordering.TOTAL ? 1 : settings.concurrency();
  }

  void startDispatcher(ConsumerEngine engine, Dispatcher.Handler handler) {
    Executor executor = engine.settings().executor();
    engine.start(
        new Dispatcher(engine, executor == null ? handlerThreads : executor, timer, handler));
  }

  PullQueue startPull(ConsumerSettings settings) {
    ConsumerEngine engine = open(settings, settings.maxUnsettled(), true);
    PullQueue queue = new PullQueue(engine);
    engine.start(queue);
    return queue;
  }

  private ConsumerEngine open(ConsumerSettings settings, int maxInHandlers, boolean pulls) {
    if (closed) {
      throw closed();
    }
    ConsumerEngine engine =
        new ConsumerEngine(
            this, broker, settings, maxInHandlers, pulls, timer, recoveryThreads, startup);
    engine.open();
    consumers.add(engine);
    if (closed) {
      engine.closer().closeWithin(settings.closeTimeout());
      throw closed();
    }
    if (paused) {
      engine.pause();
    }
    return engine;
  }

  private static BrokerException closed() {
    return new BrokerException(BrokerException.Kind.CLOSED, "messaging is closed", null);
  }

  Timeouts timeouts() {
    return timeouts;
  }

  ConsumerTimer timer() {
    return timer;
  }

  Executor handlerThreads() {
    return handlerThreads;
  }

  void unregister(ConsumerEngine engine) {
    consumers.remove(engine);
  }

  /**
   * Pauses all consumers, and waits until no handler is running. Consumers that are started later
   * are paused, too. Returns false if handlers are still running after the timeout.
   */
  public boolean pause(Duration timeout) {
    paused = true;
    long deadline = System.nanoTime() + timeout.toNanos();
    consumers.forEach(ConsumerEngine::pause);
    boolean idle = true;
    for (ConsumerEngine each : consumers) {
      long left = Math.max(0, deadline - System.nanoTime());
      idle &= each.handlers().await(Duration.ofNanos(left));
    }
    return idle;
  }

  /**
   * Returns true if no handler is running and no message is waiting. Ignores pull consumers. For
   * tests without a broker.
   */
  public boolean isIdle() {
    return consumers.stream().allMatch(ConsumerEngine::isIdle);
  }

  /**
   * Retries all waiting messages immediately, instead of after their delays. For tests without a
   * broker.
   */
  public void skipRetryDelays() {
    consumers.forEach(each -> each.failures().skipDelays());
  }

  /** Continues to handle messages after {@link #pause}. */
  public void resume() {
    paused = false;
    consumers.forEach(ConsumerEngine::resume);
  }

  /**
   * If a handler calls this method, {@code pause} and {@code close} do not wait for this handler.
   * Otherwise a handler that closes its consumer would wait for itself.
   *
   * @return a task that restores the normal behavior
   */
  public Runnable ignoreHandlersOfCaller() {
    List<HandlerWaits> ignoring =
        consumers.stream()
            .map(ConsumerEngine::handlers)
            .filter(HandlerWaits::ignoreCaller)
            .toList();
    return () -> ignoring.forEach(HandlerWaits::stopIgnoringCaller);
  }

  /** Returns whether the calling thread runs a handler. */
  public boolean isCalledByHandler() {
    return consumers.stream().anyMatch(each -> each.handlers().isCalledByHandler());
  }

  /**
   * Stops receiving messages, requeues messages that no handler has started, and waits for running
   * handlers. All consumers do this at the same time. Messages can still be acknowledged until
   * {@link #closeWithin}.
   *
   * @param timeout the maximum time; null for the {@code closeTimeout} of each consumer
   * @return false if messages are still unacknowledged
   */
  public boolean drain(@Nullable Duration timeout) {
    closed = true;
    AtomicBoolean complete = new AtomicBoolean(true);
    forEach(
        engine -> {
          if (!engine
              .closer()
              .drainOnce(timeout == null ? engine.settings().closeTimeout() : timeout)) {
            complete.set(false);
          }
        });
    return complete.get();
  }

  /**
   * Closes all consumers at the same time, and ends the threads. Further calls have no effect.
   *
   * @param timeout the maximum time; null for the {@code closeTimeout} of each consumer
   */
  public void closeWithin(@Nullable Duration timeout) {
    closed = true;
    forEach(
        engine ->
            engine
                .closer()
                .closeWithin(timeout == null ? engine.settings().closeTimeout() : timeout));
    timer.close();
    recoveryThreads.close();
    handlerThreads.close();
  }

  /** Runs a task for each consumer. Uses several threads, because the tasks may block. */
  private void forEach(Consumer<ConsumerEngine> task) {
    List<ConsumerEngine> all = new ArrayList<>(consumers);
    all.forEach(ConsumerEngine::stopReceiving);
    var left = new ConcurrentLinkedQueue<>(all);
    Runnable worker =
        () -> {
          for (ConsumerEngine each = left.poll(); each != null; each = left.poll()) {
            task.accept(each);
          }
        };
    List<Thread> helpers = new ArrayList<>();
    for (int i = 1; i < Math.min(CLOSERS, all.size()); i++) {
      Thread thread = new Thread(worker, "floatvalve-close-" + i);
      thread.setDaemon(true);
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
