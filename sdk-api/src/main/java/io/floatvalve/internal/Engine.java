package io.floatvalve.internal;

import io.floatvalve.Event;
import io.floatvalve.internal.consume.ConsumerSettings;
import io.floatvalve.internal.consume.Consumers;
import io.floatvalve.internal.consume.ForTests.PullConsumer;
import io.floatvalve.internal.health.BrokerStatisticsReader;
import io.floatvalve.internal.health.Explanation;
import io.floatvalve.internal.publish.PublisherEngine;
import io.floatvalve.internal.publish.PublisherSettings;
import io.floatvalve.internal.publish.Publishers;
import io.floatvalve.internal.spi.Broker;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.StartupWait;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** All publishers and consumers of one broker, and the connections that they use. */
public final class Engine implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Engine.class);
  private static final Duration BROKER_LIMIT = Duration.ofSeconds(5);
  private static final Duration CLOSE_LIMIT = Duration.ofMinutes(1);

  /**
   * Each step of closing gets at least this time, even if waiting for the handlers has used up the
   * timeout.
   */
  private static final long MIN_CLOSE_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

  private final AtomicBoolean closing = new AtomicBoolean();
  private final CountDownLatch closed = new CountDownLatch(1);
  private volatile boolean complete;
  private final Broker broker;
  private final EventLog log;
  private final StartupWait startup = new StartupWait();
  private final Publishers publishing;
  private final Consumers consuming;

  Engine(Broker broker, MessagingSettings settings) {
    this.broker = Objects.requireNonNull(broker, "broker");
    this.log = new EventLog(settings.listeners());
    this.publishing = new Publishers(broker, log, startup, settings.timeouts());
    this.consuming = new Consumers(broker, log, startup, settings.timeouts());
  }

  /** Creates an engine. The listener receives each event; all calls come from one thread. */
  public static Engine create(Broker broker, Consumer<Event> listener) {
    return new Engine(broker, MessagingSettings.DEFAULTS.plusListener(listener));
  }

  void report(Event event) {
    log.accept(event);
  }

  /** Creates an engine without an event listener, for tests. */
  public static Engine forTests(Broker broker) {
    return new Engine(broker, MessagingSettings.DEFAULTS);
  }

  /**
   * Opens a publisher. If the broker is unreachable, this returns after at most 5 seconds, and the
   * publisher connects later.
   *
   * @throws BrokerException if the broker rejects the publisher
   */
  public PublisherEngine publisher(PublisherSettings settings) {
    return publishing.open(settings);
  }

  /** Opens a consumer for tests. It receives no messages before a handler is set. */
  public io.floatvalve.internal.consume.ForTests.Consumer consumer(ConsumerSettings settings) {
    return consuming.open(settings);
  }

  /** Opens a pull consumer for tests. */
  public PullConsumer pullConsumer(ConsumerSettings settings) {
    return consuming.openPull(settings);
  }

  /** Returns the object that limits how long applications wait for an unreachable broker. */
  public StartupWait startupWait() {
    return startup;
  }

  public Publishers publishers() {
    return publishing;
  }

  public Consumers consumers() {
    return consuming;
  }

  /**
   * Adds the broker's own statistics to health checks. Without them, some causes of a problem
   * cannot be distinguished.
   */
  public void setStatisticsReader(BrokerStatisticsReader statisticsReader) {
    Objects.requireNonNull(statisticsReader, "statisticsReader");
    publishing.setStatisticsReader(statisticsReader);
    consuming.setStatisticsReader(statisticsReader);
  }

  /**
   * Describes the state and the problems of all publishers and consumers, without using the
   * network.
   */
  public Explanation explain() {
    List<Explanation> all = new ArrayList<>(publishing.explain());
    all.addAll(consuming.explain());
    return Explanation.together(broker.describe(), all);
  }

  /**
   * Waits until all published messages have an outcome, such as confirmed, returned or rejected.
   *
   * @return how many published messages have no outcome after the timeout; 0 means success
   */
  public long drain(Duration timeout) {
    return publishing.drain(timeout);
  }

  /**
   * Waits for running handlers, then closes publishers, consumers and connections, in this order.
   * So a handler can publish until it returns. A second call waits until the first call has
   * finished. In a handler, or in a callback of a publish future, a second call returns
   * immediately.
   */
  @Override
  public void close() {
    boolean unused = closeWithin(null);
  }

  /**
   * Like {@link #close()}, but with a timeout.
   *
   * @param timeout the limit for all steps together; null for a default limit for each step
   * @return false if received messages are still unacknowledged, or published messages have no
   *     outcome
   */
  public boolean closeWithin(@Nullable Duration timeout) {
    // An interrupt does not stop closing. The interrupt status is restored at the end.
    boolean interrupted = Thread.interrupted();
    try {
      if (closing.getAndSet(true)) {
        // The first call of this method waits for all handlers and callbacks. So a handler or
        // callback that calls this method again must not wait for the first call. That would be a
        // deadlock.
        if (!consuming.isCalledByHandler() && !publishing.isInCallback()) {
          awaitClosed(timeout == null ? CLOSE_LIMIT : timeout);
        }
      } else {
        complete = closeAll(timeout);
      }
      return complete;
    } finally {
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  private boolean closeAll(@Nullable Duration timeout) {
    Runnable waitForHandlersAgain = consuming.ignoreHandlersOfCaller();
    Runnable waitForCallbacksAgain = publishing.excludeCallerFromFlush();
    try {
      long deadline = System.nanoTime() + (timeout == null ? CLOSE_LIMIT : timeout).toNanos();
      // The handlers get three quarters of the timeout. They may publish messages, and the rest of
      // the time is for the confirms of these messages.
      boolean handled =
          consuming.drain(timeout == null ? null : timeout.multipliedBy(3).dividedBy(4));
      boolean published = publishing.closeWithin(timeout == null ? null : timeUntil(deadline));
      consuming.closeWithin(timeout == null ? null : timeUntil(deadline));
      broker.close(timeout == null ? BROKER_LIMIT : timeUntil(deadline));
      log.close();
      return handled && published;
    } finally {
      waitForCallbacksAgain.run();
      waitForHandlersAgain.run();
      closed.countDown();
    }
  }

  private static Duration timeUntil(long deadline) {
    return Duration.ofNanos(Math.max(MIN_CLOSE_NANOS, deadline - System.nanoTime()));
  }

  private void awaitClosed(Duration timeout) {
    try {
      if (!closed.await(timeout.toNanos(), TimeUnit.NANOSECONDS)) {
        LOG.warn("The connections to {} are still closing after {}", broker.describe(), timeout);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
