package io.floatvalve.internal.consume;

import io.floatvalve.Event;
import io.floatvalve.internal.consume.UnsettledDeliveries.Stage;
import io.floatvalve.internal.flow.HandlerTime;
import io.floatvalve.internal.flow.PrefetchAlgorithm;
import io.floatvalve.internal.rate.RateLimits;
import io.floatvalve.internal.spi.ReceiveLink;
import io.floatvalve.internal.spi.ReceiveLink.Observation;
import io.floatvalve.internal.spi.ReceiveLink.Traits;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Calculates the prefetch of a consumer and sets it at the channel. If the handlers are slow,
 * requeues waiting messages, so that other consumers can receive them.
 */
final class PrefetchController {
  private static final int MIN_WAITING = 16;
  private static final long FIRST_CHANGE_NANOS = 50_000_000L;
  private static final double SLOW_NANOS = 1e9;
  private static final double KEEP_NANOS = 250e6;
  private static final long REQUEUE_EVERY_NANOS = 100_000_000L;

  private final ConsumerEngine engine;
  private final ConsumerSettings settings;
  private final int handlers;
  private final AtomicInteger pendingCalls = new AtomicInteger();
  private volatile boolean changed; // whether updateChannel() must be called
  private volatile double handlerNanos; // the average; written under the engine's lock

  // Guarded by the engine's lock.
  private final PrefetchAlgorithm algorithm;
  private final HandlerTime handlerTime;
  private final Set<String> partitions = new HashSet<>();
  private int minWaiting = Integer.MAX_VALUE;
  private boolean foundNoMessage;
  private boolean foundNoMessageSinceLastCall;
  private long receivedAtProgress;
  private long progressNanos = System.nanoTime();

  /**
   * True until the first new message arrives. If a redelivered message makes the process crash, a
   * quorum queue counts a failed delivery of all unacknowledged messages.
   */
  private boolean oneAtATime;

  // Used by the timer only.
  private long requeuedNanos = System.nanoTime() - REQUEUE_EVERY_NANOS;

  // The last updated channel and its values. Used by `updateChannel`, in one thread at a time.
  private @Nullable ConsumerChannel appliedTo;
  private int appliedPrefetch;
  private int appliedWaiting;
  private int appliedLimit;
  private boolean changeWanted;
  private long nextChangeNanos;

  PrefetchController(ConsumerEngine engine, ConsumerSettings settings, int handlers) {
    this.engine = engine;
    this.settings = settings;
    this.handlers = handlers;
    this.algorithm = settings.prefetchPolicy().algorithm(handlers);
    this.handlerTime = new HandlerTime(handlers);
  }

  /** Must be called when a channel was opened. Caller must hold the lock. */
  void channelOpened(ConsumerChannel channel) {
    Traits traits = channel.link().traits();
    algorithm.setReactionTime(traits.resizeEvery().toNanos());
    // Not with a fixed prefetch, because the broker could exceed it by one message when
    // `oneAtATime` becomes false.
    oneAtATime =
        channel.first
            && traits.resizable()
            && channel.link().limitsDeliveries()
            && settings.prefetch() == 0;
  }

  int current() {
    engine.lock.lock();
    try {
      return withinRateLimits();
    } finally {
      engine.lock.unlock();
    }
  }

  /**
   * Returns the prefetch, but at most the number of messages that the rate limits allow in half a
   * second. Caller must hold the lock.
   */
  private int withinRateLimits() {
    RateLimits limits = engine.rateLimits();
    double seconds = 0.5 * Math.max(1, partitions.size());
    return limits.isEmpty()
        ? algorithm.prefetch()
        : algorithm.prefetch(
            (int) Math.max(1, limits.messagesPerSecond() * seconds),
            (long) Math.max(1, limits.bytesPerSecond() * seconds));
  }

  /** Records a partition that has a rate limit of its own. */
  void countPartition(String name) {
    partitions.add(name);
  }

  /** Returns whether the broker may send another message without an acknowledgement. */
  boolean canMoreArrive(int unacknowledged) {
    return !oneAtATime && (settings.prefetch() == 0 || unacknowledged < settings.prefetch());
  }

  /**
   * Returns whether the engine may poll another message while {@code waiting} polled messages wait
   * for a handler. Caller must hold the lock.
   */
  boolean hasRoom(int waiting) {
    return waiting < Math.max(MIN_WAITING, algorithm.prefetch());
  }

  /** Must be called when a message was polled. Caller must hold the lock. */
  void received(int size, boolean redelivered) {
    algorithm.received(size);
    if (oneAtATime && !redelivered) {
      oneAtATime = false;
      changed = true;
    }
  }

  /** Records how many messages the channel has buffered. Caller must hold the lock. */
  void recordWaiting(ReceiveLink link) {
    if (minWaiting > 0) { // the minimum cannot become lower than 0
      minWaiting = Math.min(minWaiting, link.waiting());
    }
  }

  /**
   * Must be called when a handler was free, but no message was available. Caller must hold the
   * lock.
   */
  void handlerFoundNoMessage(long busyNanos, UnsettledDeliveries unsettled) {
    foundNoMessage = true;
    foundNoMessageSinceLastCall = true;
    int before = algorithm.prefetch();
    // Do not raise the prefetch if many messages already wait in this process for an earlier
    // message with the same key.
    if (before < settings.maxPrefetch()
        && 2 * unsettled.count(Stage.WAITING) < before
        && algorithm.handlerFoundNoMessage(
                System.nanoTime(),
                unsettled.received(),
                unsettled.unacknowledged(),
                busyNanos,
                handlerNanos)
            != before) {
      changed = true;
    }
  }

  /**
   * Returns whether a free handler found no message since the last call of this method. Caller must
   * hold the lock.
   */
  boolean foundNoMessageSinceLastCall() {
    boolean found = foundNoMessageSinceLastCall;
    foundNoMessageSinceLastCall = false;
    return found;
  }

  /** Records how long a handler took for one message. Caller must hold the lock. */
  void recordHandlerTime(long nanos) {
    handlerNanos = handlerTime.record(nanos);
  }

  /** Returns the average time that a handler takes for a message; 0 if unknown. */
  double handlerNanos() {
    return handlerNanos;
  }

  boolean isChanged() {
    return changed;
  }

  /** Sets the current prefetch at the channel. Caller must not hold the lock. */
  void updateChannel() {
    if (pendingCalls.getAndIncrement() != 0) {
      return; // another thread runs the loop below, and repeats it for this call
    }
    int calls = 1;
    do {
      try {
        updateChannelOnce();
      } catch (Throwable e) { // such as an OutOfMemoryError of an adapter
        appliedTo = null; // the next call sets all values again
        engine.report(
            Event.Type.STALLED, "changing the prefetch failed. Floatvalve tries again", e);
      }
      calls = pendingCalls.addAndGet(-calls);
    } while (calls != 0);
  }

  private void updateChannelOnce() {
    ConsumerChannel channel;
    int prefetch;
    int waiting;
    int limit;
    engine.lock.lock();
    try {
      changed = false;
      channel = engine.receivingChannel();
      // Failed messages stay unacknowledged for some time. Without a higher prefetch, they would
      // block other messages.
      int failed = engine.unsettled().failed();
      prefetch = withinRateLimits() + failed;
      waiting = engine.waiting() + failed;
      // Do not raise a fixed limit if copies are published for retries, because the failed messages
      // are then acknowledged soon.
      boolean copies = channel != null && channel.link().traits().copies();
      int fixed = settings.prefetch();
      limit = oneAtATime ? 1 : fixed == 0 || copies ? fixed : fixed + failed;
    } finally {
      engine.lock.unlock();
    }
    if (channel == null || channel.isLost()) {
      return;
    }
    ReceiveLink link = channel.link();
    boolean first = appliedTo != channel;
    if (first) {
      changeWanted = false;
      appliedLimit = 0;
      appliedTo = channel;
    }
    if (limit != appliedLimit) {
      appliedLimit = limit;
      link.limitUnacknowledged(limit == 0 ? Integer.MAX_VALUE : limit);
    }
    if (!first) {
      if (!link.traits().resizable()) {
        return;
      }
      if (!mayChange(link.traits(), prefetch, System.nanoTime())) {
        if (waiting == appliedWaiting) {
          return;
        }
        prefetch = appliedPrefetch;
      }
    }
    appliedPrefetch = prefetch;
    appliedWaiting = waiting;
    link.setPrefetch(prefetch, waiting);
  }

  /**
   * Returns false if the prefetch was changed a short time ago, or if the new value is almost the
   * same.
   */
  private boolean mayChange(Traits traits, int prefetch, long now) {
    if (prefetch == appliedPrefetch
        || Math.abs(prefetch - appliedPrefetch) < traits.resizeBy() * appliedPrefetch) {
      return false;
    }
    long every = traits.resizeEvery().toNanos();
    if (!changeWanted) {
      changeWanted = true;
      nextChangeNanos = now + Math.min(every, FIRST_CHANGE_NANOS);
    }
    if (now - nextChangeNanos < 0) {
      return false;
    }
    nextChangeNanos = now + every;
    return true;
  }

  /** Adapts the prefetch to the speed of the handlers. Called by the timer. */
  void adaptPrefetch(
      long now,
      ConsumerChannel channel,
      Observation observation,
      ConsumerEngine.Receiver receiver) {
    int keep = 0;
    boolean requeue;
    engine.lock.lock();
    try {
      long received = engine.unsettled().received();
      if (received != receivedAtProgress || receiver.runningHandlers() < settings.concurrency()) {
        receivedAtProgress = received;
        progressNanos = now;
      }
      algorithm.tick(
          new PrefetchAlgorithm.Sample(
              now,
              received,
              receiver.busyNanos(now),
              minWaiting == Integer.MAX_VALUE ? -1 : minWaiting,
              foundNoMessage,
              observation.waitingBytes()));
      minWaiting = Integer.MAX_VALUE;
      foundNoMessage = false;
      boolean stuck = now - progressNanos > SLOW_NANOS;
      boolean slow = stuck || observation.waiting() * handlerNanos / handlers > SLOW_NANOS;
      if (slow && !stuck) {
        keep =
            (int) Math.min(observation.waiting(), Math.floor(handlers * KEEP_NANOS / handlerNanos));
      }
      // Also keep the minimum prefetch, because the broker would immediately replace these
      // messages.
      keep += settings.prefetchPolicy().min();
      requeue =
          slow
              && engine.mayRequeue()
              && settings.prefetchPolicy().isAdaptive()
              && observation.waiting() > keep
              && channel.link().traits().requeues()
              && now - requeuedNanos >= REQUEUE_EVERY_NANOS;
      if (requeue && stuck) {
        algorithm.noHandlerFinished();
      } else if (requeue) {
        algorithm.becameSlow();
      }
    } finally {
      engine.lock.unlock();
    }
    updateChannel();
    int requeued = requeue ? channel.link().requeueWaiting(keep) : 0;
    if (requeued > 0) { // if 0, the next call tries again
      requeuedNanos = now;
      engine.statistics().countRequeued(requeued);
    }
  }
}
