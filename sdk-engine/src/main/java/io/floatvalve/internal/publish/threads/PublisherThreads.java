package io.floatvalve.internal.publish.threads;

import io.floatvalve.Event;
import io.floatvalve.internal.base.Daemons;
import io.floatvalve.internal.event.Events;
import io.floatvalve.internal.spi.Broker;
import io.floatvalve.internal.util.BugReport;
import io.floatvalve.internal.util.Ticker;
import java.time.Duration;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The threads that all publishers of one {@code Messaging} share, so that a further publisher needs
 * no further thread. One thread sends messages, one runs timers, some complete publish futures,
 * some open channels, and one keeps the JVM running. The timer also notices a callback that blocks,
 * and tries again to start a thread that could not be started. Thread-safe.
 */
public final class PublisherThreads {
  private static final Logger LOG = LoggerFactory.getLogger(PublisherThreads.class);
  private static final int MAX_OPENERS = 32;
  private static final Duration TICK = Duration.ofMillis(20);
  private static final Duration QUIET = Duration.ofMillis(500);

  /** An idle publisher only lets its old counters expire. */
  private static final Duration REST = Duration.ofSeconds(5);

  private final Broker broker;
  private final JvmKeepAlive keepAlive;
  private final SenderThread sender;
  private final OutcomeDispatcher dispatcher;
  private final ScheduledThreadPoolExecutor timer;
  private final Ticker ticker;
  private final Ticker.Entry sharedTicks;
  private final ThreadPoolExecutor openers;

  public PublisherThreads(
      Broker broker,
      Consumer<Event> events,
      Consumer<Thread> starter,
      Iterable<UnfinishedPublishes> unfinished) {
    this.broker = broker;
    this.keepAlive = new JvmKeepAlive(unfinished);
    this.sender = new SenderThread(starter, this::watchThreads);
    this.dispatcher =
        new OutcomeDispatcher(
            warning ->
                events.accept(Events.of(Event.Type.HANDLER_SLOW, broker.describe(), warning)),
            starter,
            this::watchThreads);
    this.timer = new ScheduledThreadPoolExecutor(1, Daemons.factory("floatvalve-timer"));
    this.ticker =
        new Ticker(
            timer,
            TICK,
            QUIET,
            REST,
            bug -> LOG.error("A timer task of the publishers failed. " + BugReport.REQUEST, bug));
    this.sharedTicks = ticker.entry(this::checkThreads);
    this.openers =
        new ThreadPoolExecutor(
            MAX_OPENERS,
            MAX_OPENERS,
            10,
            TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(),
            Daemons.factory("floatvalve-opener"));
    openers.allowCoreThreadTimeOut(true);
    timer.setExecuteExistingDelayedTasksAfterShutdownPolicy(false);
  }

  /** Lets the timer watch the other threads. May be called several times. */
  public void start() {
    sharedTicks.start();
  }

  public JvmKeepAlive keepAlive() {
    return keepAlive;
  }

  public SenderThread sender() {
    return sender;
  }

  public OutcomeDispatcher dispatcher() {
    return dispatcher;
  }

  /** Returns the nanoseconds of the longest pause of this process in the last 5 seconds, or 0. */
  public long longestPause(long now) {
    return ticker.longestPause(now);
  }

  public Ticker.Entry newTicks(Ticker.Task ofPublisher) {
    return ticker.entry(
        now -> {
          // After a pause of the process, the client library may still have to read confirms that
          // have arrived. So check the timeouts at the next tick.
          return ticker.isAfterPause() || ofPublisher.tick(now);
        });
  }

  /** Runs a task on the timer thread after a delay. The task must not block. */
  public void runOnTimer(long delayNanos, Runnable task) {
    try {
      var unused = timer.schedule(() -> runSafely(task), delayNanos, TimeUnit.NANOSECONDS);
    } catch (RejectedExecutionException e) {
      LOG.debug("{}: task not scheduled, because the connection was closed", broker.describe());
    }
  }

  private static void runSafely(Runnable task) {
    try {
      task.run();
    } catch (RuntimeException e) { // a bug; the timer would not log the exception
      LOG.error("A timer task of the publishers failed. " + BugReport.REQUEST, e);
    }
  }

  /** Runs a task on another thread after a delay. The task may wait for the broker. */
  public void runInBackground(long delayNanos, Runnable task) {
    runOnTimer(delayNanos, () -> startBackgroundTask(task));
  }

  private void startBackgroundTask(Runnable task) {
    try {
      openers.execute(task);
    } catch (RejectedExecutionException e) {
      LOG.debug("{}: task not run, because the connection was closed", broker.describe());
    } catch (Throwable e) { // such as an OutOfMemoryError
      LOG.error(
          "Cannot start a thread to connect a publisher. Floatvalve tries again in 1 s."
              + " Check the memory and the thread limit of the process",
          e);
      runInBackground(TimeUnit.SECONDS.toNanos(1), task);
    }
  }

  /** Called when work waits for a thread of the sender or the dispatcher, which may hang. */
  private void watchThreads() {
    sharedTicks.wake();
  }

  /** Returns whether the threads must be checked again soon. */
  private boolean checkThreads(long now) {
    sender.startIfNeeded();
    return dispatcher.checkProgress(now);
  }

  public void close() {
    timer.shutdownNow();
    openers.shutdown();
    sender.close();
    dispatcher.close();
    keepAlive.close();
  }
}
