package io.floatvalve.internal.publish;

import io.floatvalve.Event;
import io.floatvalve.PublisherBuilder;
import io.floatvalve.internal.base.Daemons;
import io.floatvalve.internal.health.BrokerStatisticsReader;
import io.floatvalve.internal.health.Explanation;
import io.floatvalve.internal.memory.HeapBudget;
import io.floatvalve.internal.publish.message.PublisherSettings;
import io.floatvalve.internal.publish.send.PublisherCloser;
import io.floatvalve.internal.publish.threads.OutcomeDispatcher;
import io.floatvalve.internal.publish.threads.PublisherThreads;
import io.floatvalve.internal.publish.threads.UnfinishedPublishes;
import io.floatvalve.internal.spi.Broker;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.Timeouts;
import io.floatvalve.internal.spi.request.RequesterShutdown;
import io.floatvalve.internal.spi.start.StartupWait;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Opens, flushes, diagnoses and closes all publishers of one {@code Messaging}. They share one
 * {@link PublisherThreads}, which ends when they are closed. Thread-safe.
 */
public final class Publishers {
  private static final Logger LOG = LoggerFactory.getLogger(Publishers.class);
  private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(20);
  private static final long STUCK_NANOS = TimeUnit.SECONDS.toNanos(2);

  private final Broker broker;
  private final Consumer<Event> events;
  private final StartupWait startup;
  private final Timeouts timeouts;
  private final HeapBudget heap;
  private final Map<PublisherEngine, PublisherSettings> publishers = new ConcurrentHashMap<>();
  private final DuplicatePublishers duplicates = new DuplicatePublishers(publishers.values());
  private final Set<RequesterShutdown> requesters = ConcurrentHashMap.newKeySet();
  private final PublisherThreads threads;
  private volatile Consumer<PublisherEngine> onOpen = publisher -> {};
  private volatile Consumer<PublisherEngine> onClose = publisher -> {};
  private volatile boolean closed;
  private volatile boolean complete = true;
  private volatile BiConsumer<String, PublisherBuilder<?>> overrides = (name, builder) -> {};
  private volatile BrokerStatisticsReader statisticsReader =
      (addresses, group, name) -> Optional.empty();

  Publishers(Broker broker, Consumer<Event> events) {
    this(broker, events, new StartupWait(), Timeouts.DEFAULTS, new HeapBudget());
  }

  /**
   * Creates an object without publishers. Threads are started when they are needed.
   *
   * @param events receives events; must not block
   * @param startup limits how long {@link #open} waits for the broker
   */
  public Publishers(
      Broker broker,
      Consumer<Event> events,
      StartupWait startup,
      Timeouts timeouts,
      HeapBudget heap) {
    this(broker, events, startup, timeouts, heap, Thread::start);
  }

  /**
   * Like the public constructor, but starts threads with {@code starter}, so that a test can
   * simulate a process that cannot have more threads.
   */
  Publishers(
      Broker broker,
      Consumer<Event> events,
      StartupWait startup,
      Timeouts timeouts,
      HeapBudget heap,
      Consumer<Thread> starter) {
    this.heap = heap;
    this.timeouts = timeouts;
    this.broker = broker;
    this.events = events;
    this.startup = startup;
    this.threads =
        new PublisherThreads(
            broker,
            events,
            starter,
            () -> publishers.keySet().stream().map(PublisherEngine::unfinished).iterator());
  }

  /**
   * Opens a publisher. If the broker cannot be reached, the publisher is returned after a few
   * seconds, and connects in the background.
   *
   * @throws BrokerException if the broker rejects the channel
   */
  public PublisherEngine open(PublisherSettings settings) {
    PublisherEngine publisher =
        new PublisherEngine(
            settings,
            broker,
            events,
            startup,
            timeouts,
            heap,
            threads,
            (addresses, group, name) -> statisticsReader.of(addresses, group, name),
            this::unregister);
    synchronized (this) {
      if (closed) {
        throw new BrokerException(
            BrokerException.Kind.CLOSED, broker.describe() + ": the connection was closed", null);
      }
      onOpen.accept(publisher);
      publishers.put(publisher, settings);
      publisher.memory().open(warning -> LOG.warn("{}", duplicates.explain(warning, settings)));
      duplicates.opened(settings);
      threads.start();
      publisher.ticks().start();
    }
    boolean opened = false;
    try {
      publisher.open();
      opened = true;
      return publisher;
    } finally {
      if (!opened) {
        unregister(publisher);
      }
    }
  }

  /** Sets a function that gets the name and the builder of each publisher before it opens. */
  public void setOverrides(BiConsumer<String, PublisherBuilder<?>> overrides) {
    this.overrides = overrides;
  }

  void applyOverrides(String name, PublisherBuilder<?> builder) {
    overrides.accept(name, builder);
  }

  /** Sets the object from which health checks read the broker's own statistics. */
  public void setStatisticsReader(BrokerStatisticsReader newReader) {
    statisticsReader = newReader;
  }

  /** Sets the callbacks for each publisher that is opened or closed from now on. */
  public void observe(Consumer<PublisherEngine> opened, Consumer<PublisherEngine> closed) {
    onOpen = opened;
    onClose = closed;
  }

  /**
   * Returns the open requesters that send through these publishers. Each adds and removes itself.
   */
  public Set<RequesterShutdown> requesters() {
    return requesters;
  }

  /** Diagnoses all open publishers. */
  public List<Explanation> explain() {
    return publishers.keySet().stream().map(PublisherEngine::explain).toList();
  }

  /**
   * Waits for the outcomes and callbacks of all publishers' messages. Returns how many messages
   * still have no outcome, or have unfinished callbacks; 0 for success.
   */
  public long drain(Duration timeout) {
    long deadline = PublisherCloser.deadline(timeout);
    long left = 0;
    for (PublisherEngine publisher : publishers.keySet()) {
      left += publisher.flush(Duration.ofNanos(Math.max(0, deadline - System.nanoTime())));
    }
    return left;
  }

  /**
   * Waits for the outcomes and callbacks of the messages that were published so far. A publisher
   * that needs more than the timeout is closed, which ends its messages. The others stay open.
   */
  public void finishWithin(Duration timeout) {
    long deadline = PublisherCloser.deadline(timeout);
    Map<PublisherEngine, UnfinishedPublishes> late = new HashMap<>();
    publishers.keySet().forEach(each -> late.put(each, each.unfinished()));
    late.values().removeIf(each -> each.await(deadline) == 0);
    List<Thread> closers = startClosing(late.keySet(), Duration.ZERO);
    if (joinAll(closers)) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * Keeps closing each publisher whose messages have waited for 2 s without any confirm. Returns
   * when this object is closed.
   */
  public void closeWhenStuck() throws InterruptedException {
    while (!closed) {
      long start = System.nanoTime();
      Set<PublisherEngine> stuck = new HashSet<>(publishers.keySet());
      stuck.removeIf(each -> each.status().pending() == 0);
      TimeUnit.NANOSECONDS.sleep(stuck.isEmpty() ? POLL_NANOS : STUCK_NANOS);
      stuck.removeIf(
          each -> closed || each.status().pending() == 0 || each.progressNanos() - start >= 0);
      List<Thread> unused = startClosing(stuck, Duration.ZERO);
    }
  }

  /** Returns whether the calling thread runs a callback of a publish future. */
  public boolean isInCallback() {
    return OutcomeDispatcher.isInCallback();
  }

  /**
   * Closes all publishers at the same time, then ends the threads. Of several calls, the earliest
   * deadline applies.
   *
   * @return false if messages had no outcome when the timeout expired
   */
  public boolean closeWithin(Duration timeout) {
    return closeWithin(timeout, () -> {});
  }

  /**
   * Like {@link #closeWithin(Duration)}, with a step that must not wait for a backlog of callbacks.
   *
   * @param nextStep runs when the publishers are closed, but at most a second after the timeout
   */
  public boolean closeWithin(Duration timeout, Runnable nextStep) {
    long nextStepNanos = PublisherCloser.deadline(timeout) + TimeUnit.SECONDS.toNanos(1);
    synchronized (this) {
      closed = true;
    }
    List<Thread> closers = startClosing(publishers.keySet(), timeout);
    boolean interrupted = joinAll(closers, nextStepNanos);
    nextStep.run();
    interrupted |= joinAll(closers);
    threads.close();
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
    return complete;
  }

  private List<Thread> startClosing(Set<PublisherEngine> engines, Duration timeout) {
    List<Thread> closers = new ArrayList<>();
    for (PublisherEngine publisher : engines) {
      Runnable close =
          () -> {
            if (!publisher.closeWithin(timeout)) {
              complete = false;
            }
          };
      Thread closer = Daemons.named("floatvalve-closer", close);
      try {
        closer.start();
        closers.add(closer);
      } catch (OutOfMemoryError e) { // the process cannot have more threads
        close.run();
      }
    }
    return closers;
  }

  private static boolean joinAll(List<Thread> closers) {
    boolean interrupted = false;
    while (closers.stream().anyMatch(each -> each.isAlive())) {
      interrupted |= joinAll(closers, PublisherCloser.deadline(Duration.ofMinutes(1)));
    }
    return interrupted;
  }

  /** Returns whether the calling thread was interrupted, which does not end the wait. */
  private static boolean joinAll(List<Thread> closers, long deadline) {
    boolean interrupted = false;
    for (Thread each : closers) {
      while (each.isAlive() && deadline - System.nanoTime() > 0) {
        try {
          each.join(Math.max(1, TimeUnit.NANOSECONDS.toMillis(deadline - System.nanoTime())));
        } catch (InterruptedException e) {
          interrupted = true;
        }
      }
    }
    return interrupted;
  }

  Broker broker() {
    return broker;
  }

  private void unregister(PublisherEngine publisher) {
    onClose.accept(publisher);
    publishers.remove(publisher);
    publisher.memory().close();
    publisher.ticks().cancel();
  }
}
