package io.floatvalve.internal;

import io.floatvalve.internal.base.Daemons;
import io.floatvalve.internal.consume.Consumers;
import io.floatvalve.internal.health.TextFormat;
import io.floatvalve.internal.publish.Publishers;
import io.floatvalve.internal.spi.Broker;
import io.floatvalve.internal.spi.request.RequesterShutdown;
import io.floatvalve.internal.util.CallbackThread;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Closes a {@code Messaging}: waits for running handlers and the callbacks of replies, then closes
 * outboxes, publishers, consumers and connections, in this order. So a handler can publish until it
 * returns.
 */
final class Shutdown {
  private static final Logger LOG = LoggerFactory.getLogger(Shutdown.class);

  /** Each later step gets at least this time, even if the handlers have used up the timeout. */
  private static final long MIN_STEP_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

  private final Broker broker;
  private final Publishers publishers;
  private final Consumers consumers;
  private final List<Extension> extensions;
  private final EventLog log;
  private final Runnable closeMonitoring;
  private final AtomicBoolean closing = new AtomicBoolean();
  private final AtomicBoolean closesStuck = new AtomicBoolean();
  private final CountDownLatch closed = new CountDownLatch(1);
  private volatile boolean complete;
  private volatile boolean cutShort;

  Shutdown(
      Broker broker,
      Publishers publishers,
      Consumers consumers,
      List<Extension> extensions,
      EventLog log,
      Runnable closeMonitoring) {
    this.broker = broker;
    this.publishers = publishers;
    this.consumers = consumers;
    this.extensions = extensions;
    this.log = log;
    this.closeMonitoring = closeMonitoring;
  }

  /**
   * Returns false if received messages are still unacknowledged, or published messages have no
   * outcome. A second call waits for the first, and cuts it short at its own deadline. It returns
   * at once if it comes from a handler, callback or event listener, for which the first call waits.
   */
  boolean closeWithin(Duration timeout) {
    boolean interrupted = Thread.interrupted(); // an interrupt does not stop closing
    try {
      if (!closing.getAndSet(true)) {
        closeAll(timeout);
      } else if (!isCallerAwaited()) {
        awaitClosed(timeout);
      }
      return complete;
    } finally {
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  private void closeAll(Duration timeout) {
    Runnable waitForHandlersAgain = consumers.ignoreHandlersOfCaller();
    Runnable waitForCallbacksAgain = CallbackThread.excludeCallerFromFlush();
    try {
      long deadline = System.nanoTime() + timeout.toNanos();
      boolean handled = consumers.drain(timeout);
      if (!handled && deadline - System.nanoTime() <= 0) {
        consumers.giveUpHandlers();
      }
      publishers.requesters().forEach(each -> each.drain(deadline));
      if (handled && !extensions.isEmpty()) {
        consumers.closeWithin(timeUntil(deadline)); // a standby must not wait for an outbox
      }
      boolean relayed = true;
      for (Extension each : extensions) {
        relayed &= each.closeWithin(timeUntil(deadline));
      }
      boolean published =
          publishers.closeWithin(
              timeUntil(deadline), () -> consumers.closeWithin(timeUntil(deadline)));
      broker.close(timeUntil(deadline));
      boolean replied = closeRequesters(deadline);
      closeMonitoring.run();
      log.close(deadline);
      complete = handled && relayed && published && replied && !cutShort;
    } finally {
      waitForCallbacksAgain.run();
      waitForHandlersAgain.run();
      closed.countDown();
    }
  }

  /** See {@link BrokerMessaging#finishPublishes}. */
  void finishPublishes(Duration timeout) {
    if (closing.get()) {
      boolean unused = closeWithin(timeout);
      return;
    }
    boolean interrupted = Thread.interrupted();
    Runnable waitForHandlersAgain = consumers.ignoreHandlersOfCaller();
    Runnable waitForCallbacksAgain = CallbackThread.excludeCallerFromFlush();
    try {
      long deadline = System.nanoTime() + timeout.toNanos();
      if (!consumers.pause(timeout)) {
        consumers.giveUpHandlers();
      }
      publishers.requesters().forEach(each -> each.drain(deadline));
      publishers.finishWithin(timeUntil(deadline));
      boolean unused = closeRequesters(deadline);
      if (!closesStuck.getAndSet(true)) {
        Daemons.named("floatvalve-closer", this::closeStuckPublishers).start();
      }
    } finally {
      waitForCallbacksAgain.run();
      waitForHandlersAgain.run();
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  /**
   * In an outage, a blocked job must fail while its pool still waits, so that it can save its
   * message.
   */
  private void closeStuckPublishers() {
    try {
      publishers.closeWhenStuck();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private boolean closeRequesters(long deadline) {
    publishers.requesters().forEach(RequesterShutdown::failOpenRequests);
    boolean ended = true;
    for (RequesterShutdown each : publishers.requesters()) {
      ended &= each.awaitCallbacks(deadline);
    }
    return ended;
  }

  private boolean isCallerAwaited() {
    return consumers.isCalledByHandler()
        || publishers.isInCallback()
        || publishers.requesters().stream().anyMatch(RequesterShutdown::isInCallback)
        || log.isCalledByListener();
  }

  private static Duration timeUntil(long deadline) {
    return Duration.ofNanos(Math.max(MIN_STEP_NANOS, deadline - System.nanoTime()));
  }

  private void awaitClosed(Duration timeout) {
    try {
      if (!closed.await(timeout.toNanos(), TimeUnit.NANOSECONDS)) {
        cutShort = true;
        consumers.giveUpHandlers();
        Duration step = Duration.ofNanos(MIN_STEP_NANOS);
        boolean unused = publishers.closeWithin(step, () -> consumers.closeWithin(step));
        LOG.warn(
            "The connections to {} are still closing after {}",
            broker.describe(),
            TextFormat.time(timeout));
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
