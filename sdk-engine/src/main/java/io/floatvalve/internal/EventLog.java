package io.floatvalve.internal;

import io.floatvalve.Event;
import io.floatvalve.internal.event.Printable;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes each event to the log, then passes it to the application's listener.
 *
 * <p>Events come from threads that must not wait, such as the reader threads of the client library.
 * So one thread writes the log, and another one calls the listener. A slow listener does not delay
 * the log.
 */
final class EventLog implements Consumer<Event> {
  private static final Logger LOG = LoggerFactory.getLogger("io.floatvalve");

  private final EventLoop<Event> log = new EventLoop<>("floatvalve-log", this::write);
  private final EventLoop<Event> listener;
  private final AtomicLong reportedDrops = new AtomicLong();

  // Guarded by the lock of this object.
  private final FailureSummaries summaries = new FailureSummaries();
  private boolean summariesScheduled;

  EventLog(List<Consumer<Event>> listeners) {
    this.listener =
        new EventLoop<>(
            "floatvalve-events",
            event -> listeners.forEach(each -> EventLoop.callListener(() -> each.accept(event))));
  }

  /**
   * Queues an event without blocking. If 10,000 events are waiting already, the event is dropped.
   */
  @Override
  public void accept(Event event) {
    logUnlessRepeated(event);
    listener.accept(event);
  }

  private synchronized void logUnlessRepeated(Event event) {
    Event logged = summaries.add(event);
    if (logged != null) {
      log.accept(logged);
    }
    scheduleSummaries();
  }

  private void scheduleSummaries() {
    if (summariesScheduled || summaries.isEmpty()) {
      return;
    }
    try {
      CompletableFuture.delayedExecutor(
              FailureSummaries.PERIOD_NANOS, TimeUnit.NANOSECONDS, Runnable::run)
          .execute(this::endPeriod);
      summariesScheduled = true;
    } catch (Throwable e) {
      // The process cannot create a thread now. The next event tries again.
    }
  }

  private synchronized void endPeriod() {
    summariesScheduled = false;
    logSummaries();
    scheduleSummaries();
  }

  private synchronized void logSummaries() {
    summaries.endPeriod().forEach(log);
  }

  private void write(Event event) {
    String source = event.source();
    String line =
        source.isEmpty()
            ? event.text()
            : source.substring(0, 1).toUpperCase(Locale.ROOT)
                + source.substring(1)
                + ": "
                + event.text();
    LOG.atLevel(event.level()).setCause(Printable.cause(event.cause())).log(line);
    long dropped = log.dropped();
    if (dropped != reportedDrops.getAndSet(dropped)) {
      LOG.warn(
          "{} events were not logged because they came faster than the log could be written",
          dropped);
    }
  }

  boolean isCalledByListener() {
    return listener.isCalledByListener();
  }

  /**
   * Waits until all events are logged, and the listener has received them. Each of the two gets a
   * second even after the deadline, which is a {@link System#nanoTime}.
   */
  void close(long deadline) {
    logSummaries();
    log.close(Duration.ofNanos(deadline - System.nanoTime()));
    listener.close(Duration.ofNanos(deadline - System.nanoTime()));
  }
}
