package io.floatvalve.internal.consume;

import io.floatvalve.Message;
import io.floatvalve.internal.consume.UnsettledDeliveries.Stage;
import io.floatvalve.internal.spi.Ordering;
import io.floatvalve.internal.spi.ReceiveLink;
import io.floatvalve.internal.spi.ReceiveLink.Received;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Selects the next message that may be handled, considering the memory limit, the rate limits and
 * the order. Guarded by the engine's lock.
 */
final class MessageSelector {
  private static final int MAX_FAILED = 10_000;

  private final ConsumerEngine engine;
  private final ConsumerSettings settings;
  private final ConsumerTimer timer;
  private final PrefetchController prefetch;
  private final @Nullable ConsumerRateLimits rateLimits;
  private final UnsettledDeliveries unsettled;
  private final KeyOrder keys;
  private @Nullable InboundDelivery waitingMessage; // polled, but a limit does not allow it yet
  private long waitsUntilNanos; // 0 if the message waits for memory
  private boolean keyFunctionRuns; // a thread runs the key function without holding the lock
  private boolean wakeAfterKeyFunction; // another thread has asked for a message meanwhile

  MessageSelector(
      ConsumerEngine engine, ConsumerTimer timer, UnsettledDeliveries unsettled, KeyOrder keys) {
    this.engine = engine;
    this.settings = engine.settings();
    this.timer = timer;
    this.prefetch = engine.prefetch();
    this.rateLimits = engine.rateLimits();
    this.unsettled = unsettled;
    this.keys = keys;
  }

  /** Returns how many polled messages wait because of the memory limit or a rate limit: 0 or 1. */
  int waitingCount() {
    return waitingMessage == null ? 0 : 1;
  }

  /**
   * Removes all waiting messages, because the channel was lost or the consumer closes. The broker
   * redelivers them.
   */
  void clear() {
    waitingMessage = null;
    waitsUntilNanos = 0;
    keys.clearWaiting();
  }

  /**
   * Must be called when the consumer closes. If a message waits because of a limit, adds this
   * message to {@code unsettled}, so that the message is requeued.
   */
  void close() {
    if (waitingMessage != null) {
      unsettled.add(waitingMessage, Stage.WAITING);
    }
    clear();
  }

  /**
   * Returns the next message that may be handled now, or null. Caller must hold the lock. The lock
   * is released while the key function of the application runs.
   */
  @Nullable InboundDelivery next(long now) {
    while (!engine.isStopped()) {
      InboundDelivery next = unsettled.pollReady();
      if (next != null && !next.orderChecked && keyFunctionRuns) {
        unsettled.addReady(next);
        wakeAfterKeyFunction = true;
        return null;
      }
      if (next == null) {
        next = receive(now);
      }
      if (next == null) {
        return null;
      }
      if (next.orderChecked || checkOrder(next)) {
        if (engine.isStopped()) { // may have changed while the key function was running
          unsettled.addReady(next);
          return null;
        }
        unsettled.changeStage(next, Stage.HANDLING);
        next.inHandler = !engine.isPullConsumer();
        next.startedNanos = now;
        engine.latencyRecorder().recordStart(next.received, now);
        return next;
      }
    }
    return null;
  }

  /**
   * Returns whether {@link #next} would probably return another message. Caller must hold the lock.
   */
  boolean hasMore() {
    ConsumerChannel channel = engine.channel();
    return unsettled.hasReady()
        || waitingMessage != null
        || (channel != null && !channel.isLost() && channel.link().waiting() > 0);
  }

  private @Nullable InboundDelivery receive(long now) {
    ConsumerChannel channel = engine.channel();
    if (channel == null || channel.isLost()) {
      return null;
    }
    if (keyFunctionRuns) {
      wakeAfterKeyFunction = true;
      return null;
    }
    long memoryLimit = settings.prefetchPolicy().maxBytes();
    if (!prefetch.hasRoom(unsettled.count(Stage.WAITING))
        || unsettled.failed() >= MAX_FAILED
        || unsettled.bytes() >= memoryLimit
        || unsettled.failedBytes() >= memoryLimit
        || (settings.ordering() == Ordering.TOTAL && keys.isAnyBusy())) {
      return null;
    }
    InboundDelivery next = waitingMessage;
    if (next == null) {
      next = receiveFrom(channel, now);
      if (next == null) {
        return null;
      }
      if (rateLimits != null) {
        long wait = rateLimits.reserve(next.size);
        if (wait > 0) {
          waitingMessage = next;
          waitsUntilNanos = now + wait;
          timer.runAfter(engine::wake, wait);
          return null;
        }
      }
    } else if (waitsUntilNanos != 0 && now - waitsUntilNanos < 0) {
      return null;
    }
    if (unsettled.count(Stage.WAITING) + unsettled.count(Stage.HANDLING) > 0
        && unsettled.bytes() + next.size > memoryLimit) {
      // The message waits until enough other messages are settled. A message that is larger than
      // the limit waits until no other message is left.
      waitingMessage = next;
      waitsUntilNanos = 0;
      return null;
    }
    waitingMessage = null;
    waitsUntilNanos = 0;
    unsettled.add(next, Stage.WAITING);
    return next;
  }

  private @Nullable InboundDelivery receiveFrom(ConsumerChannel channel, long now) {
    ReceiveLink link = channel.link();
    prefetch.recordWaiting(link);
    Received received = link.poll();
    if (received == null) {
      ConsumerEngine.Receiver current = engine.receiver();
      prefetch.handlerFoundNoMessage(
          current == null ? 0 : current.busyNanos(System.nanoTime()), unsettled);
      return null;
    }
    int size = received.size();
    prefetch.received(size, received.redelivered());
    engine.arrived(received);
    return new InboundDelivery(engine, channel, received, size, now);
  }

  /** Returns true if a message may be handled now. Otherwise it waits for an earlier message. */
  private boolean checkOrder(InboundDelivery d) {
    if (settings.ordering() == Ordering.NONE) {
      if (d.redelivered() && waitsForOtherDelivery(d)) {
        return false;
      }
      d.orderChecked = true;
      return true;
    }
    String key = "";
    if (settings.ordering() == Ordering.BY_KEY) {
      Function<Message, @Nullable String> function = settings.keyOf();
      key = function == null ? d.received.key() : callKeyFunction(d, function);
      if (d.stage == null) {
        return false; // the channel was lost while the key function was running
      }
      if (d.keyFailure != null) {
        return true; // the Dispatcher then reports keyFailure and does not call the handler
      }
      if (key == null) {
        d.orderChecked = true;
        return true;
      }
    }
    d.orderChecked = true;
    if (keys.acquire(key, d)) {
      return true;
    }
    if (d.key != null && d.key.failing) {
      unsettled.changeStage(d, Stage.DELAYED);
    }
    return false;
  }

  /**
   * Calls the key function without holding the lock. Meanwhile, no other thread polls messages, so
   * that the order is kept.
   */
  private @Nullable String callKeyFunction(
      InboundDelivery d, Function<Message, @Nullable String> function) {
    keyFunctionRuns = true;
    engine.lock.unlock();
    String key = null;
    Throwable failure = null;
    try {
      key = function.apply(d.message());
    } catch (Throwable e) {
      failure = e;
    } finally {
      engine.lock.lock();
      keyFunctionRuns = false;
    }
    d.keyFailure = failure;
    if (wakeAfterKeyFunction) {
      wakeAfterKeyFunction = false;
      timer.runSoon(engine::wake);
    }
    return key;
  }

  /**
   * Returns true if another delivery of the same message is in a handler. This delivery is then
   * checked again afterwards. It is not ignored, because the acknowledgement of the other delivery
   * may be lost.
   */
  private boolean waitsForOtherDelivery(InboundDelivery d) {
    Object id = null;
    for (InboundDelivery each = unsettled.oldest(); each != null; each = each.next) {
      if (each == d || !each.inHandler) {
        continue;
      }
      if (id == null) {
        id = identity(d);
        if (id == null) {
          return false;
        }
      }
      if (id.equals(identity(each))) {
        each.addRedelivery(d);
        return true;
      }
    }
    return false;
  }

  private static @Nullable Object identity(InboundDelivery d) {
    Object id = d.received.identity();
    return id == null ? d.message().messageId() : id;
  }
}
