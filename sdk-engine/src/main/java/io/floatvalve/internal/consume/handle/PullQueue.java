package io.floatvalve.internal.consume.handle;

import io.floatvalve.internal.consume.limits.PrefetchController;
import io.floatvalve.internal.consume.receive.CrashGuard;
import io.floatvalve.internal.consume.receive.MessageSelector;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.HeldMessages;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.Receiver;
import io.floatvalve.internal.consume.state.UnsettledDeliveries;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Stage;
import io.floatvalve.internal.consume.statistics.ConsumerStatistics;
import io.floatvalve.internal.spi.BrokerException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Implements the blocking {@code poll} of a pull consumer, which has no handler and so no {@link
 * Dispatcher}. It stores no messages: each caller asks the {@link MessageSelector}, and its thread
 * is parked until a message may be available or the timeout expires. No further message is returned
 * while the application holds as many unsettled ones as {@code prefetch} allows, which is 100 by
 * default.
 */
public final class PullQueue implements Receiver {
  private final ConsumerSettings settings;
  private final ConsumerState state;
  private final UnsettledDeliveries unsettled;
  private final PrefetchController prefetch;
  private final ConsumerStatistics statistics;
  private final CrashGuard crashes;
  private final MessageSelector selector;

  private final ConcurrentLinkedQueue<Thread> waitingThreads = new ConcurrentLinkedQueue<>();

  public PullQueue(
      ConsumerContext context,
      HeldMessages held,
      PrefetchController prefetch,
      ConsumerStatistics statistics,
      CrashGuard crashes,
      MessageSelector selector) {
    this.settings = context.settings();
    this.state = context.state();
    this.unsettled = held.unsettled();
    this.prefetch = prefetch;
    this.statistics = statistics;
    this.crashes = crashes;
    this.selector = selector;
  }

  /** Waits for a message. Returns null after the timeout, or if the consumer closes meanwhile. */
  public @Nullable InboundDelivery poll(Duration timeout) throws InterruptedException {
    if (state.isClosed()) {
      throw new BrokerException(
          BrokerException.Kind.CLOSED, settings.displayName() + " is closed", null);
    }
    if (Thread.interrupted()) {
      throw new InterruptedException();
    }
    InboundDelivery next = pollNow();
    if (next != null) {
      return next;
    }
    long deadline = System.nanoTime() + timeout.toNanos();
    Thread self = Thread.currentThread();
    waitingThreads.add(self);
    try {
      while (true) {
        next = pollNow(); // a message may have arrived before `waitingThreads.add`
        long left = deadline - System.nanoTime();
        if (next != null || left <= 0 || state.isClosing()) {
          return next;
        }
        LockSupport.parkNanos(this, left);
        if (Thread.interrupted()) {
          throw new InterruptedException();
        }
      }
    } finally {
      waitingThreads.remove(self);
    }
  }

  private @Nullable InboundDelivery pollNow() {
    long now = System.nanoTime();
    List<InboundDelivery> next = null;
    state.lock();
    try {
      if (unsettled.count(Stage.HANDLING) < settings.maxInHandlers()) {
        next = selector.next(now);
      } else {
        statistics.recordPollLimited(now);
      }
    } finally {
      state.unlock();
    }
    prefetch.updateChannelIfChanged();
    return next == null ? null : next.get(0);
  }

  /** Returns false if the application must not get a message that {@link #poll} has returned. */
  public boolean admit(InboundDelivery d) {
    return crashes.admit(List.of(d));
  }

  @Override
  public void wake() {
    waitingThreads.forEach(LockSupport::unpark);
  }
}
