package io.floatvalve.pulsar.internal.partition;

import java.util.concurrent.TimeUnit;
import java.util.function.IntSupplier;
import java.util.function.LongSupplier;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.ConsumerEventListener;
import org.jspecify.annotations.Nullable;

/**
 * Tracks whether this consumer is the active one of a partition in a Failover subscription, so that
 * it handles no prefetched message that would break the order. Thread-safe.
 *
 * <p>Prefetched messages become invalid in two cases. When the broker reports the consumer as
 * inactive, it sends the unacknowledged messages to another consumer, but Pulsar's client keeps
 * them in the receive queue. And messages that arrive before the broker reports the consumer as
 * active can be newer than those that its predecessor has left: the broker rewinds only after 1 s,
 * and meanwhile a finished write or a dispatch quota can start a read ({@code
 * PersistentDispatcherSingleActiveConsumer}). This class misses a read that begins in the last
 * moment.
 *
 * <p>So each message belongs to a numbered generation, which ends in both cases. Messages of an
 * ended generation are not handled, and the receive queue is cleared. For example, the active
 * consumer has prefetched messages 10 to 50 in generation 0, and becomes inactive. Generation 1
 * begins, so only the new active consumer starts handlers for them.
 *
 * <p>It also recovers from two failures of a takeover. If no message has arrived 2 s after the
 * consumer became active, it requests a redelivery. If messages have waited for 10 s and the broker
 * has not reported the consumer as active, it assumes that it is.
 */
final class FailoverRole {
  enum State {
    UNKNOWN,
    ACTIVE,
    INACTIVE
  }

  /** Reports and messages arrive on different threads, so a message can overtake a report. */
  private static final long OVERTAKING_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  /**
   * Lets the broker end its takeover, which takes 1 s, and during which it ignores a request for
   * redelivery. So a takeover can take 3 s if the broker delivers messages before it has rewound. A
   * request at every takeover would be quicker, but an older broker can stop delivering if one
   * arrives during a read.
   */
  private static final long TAKEOVER_NANOS = TimeUnit.SECONDS.toNanos(2);

  /**
   * A consumer that has had messages for this long is active, even if the broker has not said so.
   */
  private static final long UNREPORTED_NANOS = TimeUnit.SECONDS.toNanos(10);

  private final IntSupplier queued;
  private final LongSupplier taken;

  // Changed under the lock of this object.
  private volatile State state = State.UNKNOWN;
  private volatile long activeConnection; // identified by the time when the previous one was lost
  private volatile int generation;
  private volatile int queueGeneration;
  private boolean takingOver;
  private long activatedNanos;
  private long takenAtActivation;
  private boolean unreported; // whether the last check found messages, but no report
  private long unreportedNanos; // since when

  /**
   * Creates the role of a consumer.
   *
   * @param queued how many messages are in the receive queue
   * @param taken how many messages were ever taken from it
   */
  FailoverRole(IntSupplier queued, LongSupplier taken) {
    this.queued = queued;
    this.taken = taken;
  }

  /** Returns the listener for the Pulsar consumer. It also calls that of the application. */
  ConsumerEventListener listener(@Nullable ConsumerEventListener application) {
    return new Listener(this, application);
  }

  State state() {
    return state;
  }

  /** Returns the generation of the messages in the receive queue. */
  int queueGeneration() {
    return queueGeneration;
  }

  boolean hasEnded(int messageGeneration) {
    return messageGeneration != generation;
  }

  /** Returns whether the messages of the receive queue may be handled. */
  boolean mayReceive(Consumer<?> consumer) {
    return isActive(consumer) && !hasEnded(queueGeneration);
  }

  private boolean isActive(Consumer<?> consumer) {
    return state == State.ACTIVE && activeConnection == consumer.getLastDisconnectedTimestamp();
  }

  /**
   * Clears the receive queue if its generation has ended, or if a takeover has brought no message,
   * and returns whether it did. The broker then starts again at the oldest unacknowledged message,
   * unless the consumer is inactive. No message may be received meanwhile.
   */
  synchronized boolean clearOutdatedQueue(Consumer<?> consumer, long nowNanos) {
    boolean connected = consumer.isConnected();
    boolean empty = queued.getAsInt() == 0;
    if (!connected || empty || isActive(consumer) || hasEnded(queueGeneration)) {
      unreported = false;
    } else if (!unreported) {
      unreported = true;
      unreportedNanos = nowNanos;
    } else if (nowNanos - unreportedNanos >= UNREPORTED_NANOS) {
      activate(consumer, nowNanos);
    }
    // During a reconnect, the client would raise its epoch without notifying the broker, and then
    // drop all messages.
    if (!connected || (takingOver && nowNanos - activatedNanos < TAKEOVER_NANOS)) {
      return false;
    }
    boolean needed =
        hasEnded(queueGeneration)
            || (takingOver && empty && taken.getAsLong() == takenAtActivation);
    if (needed) {
      consumer.redeliverUnacknowledgedMessages();
    }
    queueGeneration = generation;
    takingOver = false;
    return needed;
  }

  /**
   * Ends a takeover at once. Without permits, no message can be on its way, so the next one is the
   * oldest that is unacknowledged.
   */
  synchronized void rewindBeforeFirstPermit(Consumer<?> consumer) {
    consumer.redeliverUnacknowledgedMessages();
    takingOver = false;
  }

  private synchronized void activate(Consumer<?> consumer, long nowNanos) {
    if (isActive(consumer)) {
      return;
    }
    if (unreported && nowNanos - unreportedNanos >= OVERTAKING_NANOS) {
      generation = queueGeneration + 1;
    }
    takingOver = true;
    activatedNanos = nowNanos;
    takenAtActivation = taken.getAsLong();
    activeConnection = consumer.getLastDisconnectedTimestamp();
    state = State.ACTIVE;
  }

  private synchronized void deactivate() {
    if (state == State.ACTIVE || queued.getAsInt() > 0) {
      generation = queueGeneration + 1;
    }
    takingOver = false;
    state = State.INACTIVE;
  }

  private record Listener(FailoverRole role, @Nullable ConsumerEventListener application)
      implements ConsumerEventListener {
    @Override
    public void becameActive(Consumer<?> consumer, int partition) {
      role.activate(consumer, System.nanoTime());
      if (application != null) {
        application.becameActive(consumer, partition);
      }
    }

    @Override
    public void becameInactive(Consumer<?> consumer, int partition) {
      role.deactivate();
      if (application != null) {
        application.becameInactive(consumer, partition);
      }
    }
  }
}
