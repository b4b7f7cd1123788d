package io.floatvalve.pulsar.internal.partition;

import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.ConsumerEventListener;
import org.jspecify.annotations.Nullable;

/**
 * Tracks whether a consumer is the active one of its partition in a Failover subscription.
 *
 * <p>A generation ends when the broker reports the consumer as inactive. Another consumer then
 * receives its unacknowledged messages, but Pulsar's client keeps them in the receive queue.
 *
 * <p>A generation also ends if messages arrive before the broker reports the consumer as active.
 * They can be newer than those that its predecessor has left.
 */
final class FailoverRole {
  enum State {
    UNKNOWN,
    ACTIVE,
    INACTIVE
  }

  /** Lets the broker end its takeover, during which it ignores a request for redelivery. */
  private static final long TAKEOVER_NANOS = TimeUnit.SECONDS.toNanos(2);

  /**
   * A consumer that has had messages for this long is active, even if the broker has not said so.
   */
  private static final long UNREPORTED_NANOS = TimeUnit.SECONDS.toNanos(10);

  private final LongSupplier arrivals;

  // Changed under the lock of this object.
  private volatile State state = State.UNKNOWN;
  private volatile int generation;
  private volatile int queueGeneration;
  private long arrivalsAtClearing;
  private boolean takingOver;
  private long activatedNanos;
  private long asReportedNanos = System.nanoTime(); // last check that did not contradict `state`

  /** Creates the role of a consumer. {@code arrivals} counts all messages that it has ever got. */
  FailoverRole(LongSupplier arrivals) {
    this.arrivals = arrivals;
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

  /** Returns whether the messages of the receive queue must not be handled. */
  boolean isQueueOutdated() {
    return state == State.INACTIVE || hasEnded(queueGeneration);
  }

  /**
   * Clears the receive queue if its generation has ended, or if a takeover has brought no message.
   * The broker then starts again at the oldest unacknowledged message, unless the consumer is
   * inactive. No message may be received meanwhile.
   *
   * @return whether messages had arrived, which can now arrive again
   */
  synchronized boolean clearOutdatedQueue(Consumer<?> consumer, long nowNanos) {
    long total = arrivals.getAsLong();
    boolean arrived = total != arrivalsAtClearing;
    if (state != State.INACTIVE || !arrived || hasEnded(queueGeneration)) {
      asReportedNanos = nowNanos;
    } else if (nowNanos - asReportedNanos >= UNREPORTED_NANOS) {
      activate(nowNanos);
    }
    // During a reconnect, the client would raise its epoch without notifying the broker, and then
    // drop all messages.
    if (!consumer.isConnected() || (takingOver && nowNanos - activatedNanos < TAKEOVER_NANOS)) {
      return false;
    }
    boolean needed = arrived ? hasEnded(queueGeneration) : takingOver;
    if (needed) {
      arrivalsAtClearing = total;
      consumer.redeliverUnacknowledgedMessages();
    }
    queueGeneration = generation;
    takingOver = false;
    return needed && arrived;
  }

  private synchronized void activate(long nowNanos) {
    if (state == State.INACTIVE) {
      if (arrivals.getAsLong() != arrivalsAtClearing) {
        generation = queueGeneration + 1;
      }
      takingOver = true;
      activatedNanos = nowNanos;
    }
    state = State.ACTIVE;
  }

  private synchronized void deactivate() {
    generation = queueGeneration + 1;
    state = State.INACTIVE;
  }

  private record Listener(FailoverRole role, @Nullable ConsumerEventListener application)
      implements ConsumerEventListener {
    @Override
    public void becameActive(Consumer<?> consumer, int partition) {
      role.activate(System.nanoTime());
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
