package io.floatvalve.pulsar.internal.partition;

import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.ConsumerEventListener;
import org.jspecify.annotations.Nullable;

/**
 * Tracks whether a consumer is the active one of its partition in a Failover subscription.
 *
 * <p>A generation ends when the broker reports the consumer as inactive. Another consumer then
 * receives its unacknowledged messages, but Pulsar's client keeps them in the receive queue.
 */
final class FailoverRole {
  enum State {
    UNKNOWN,
    ACTIVE,
    INACTIVE
  }

  private final AtomicInteger generation = new AtomicInteger();
  private volatile State state = State.UNKNOWN;
  private volatile int queueGeneration; // changed by the thread that receives messages
  private long arrivalsAtClearing; // used by the thread that receives messages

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
    return messageGeneration != generation.get();
  }

  /**
   * Clears the receive queue if its generation has ended, and returns whether it did. No message
   * may be received meanwhile.
   *
   * <p>Events and messages arrive on different threads, so the consumer may be active again
   * already. The broker then sends the messages again. Otherwise it ignores the request.
   *
   * @param arrivals how many messages have ever arrived
   */
  boolean clearOutdatedQueue(Consumer<?> consumer, long arrivals) {
    int current = generation.get();
    // During a reconnect, the client would raise its epoch without notifying the broker, and then
    // drop all messages.
    if (current == queueGeneration || !consumer.isConnected()) {
      return false;
    }
    boolean needed = arrivals != arrivalsAtClearing;
    if (needed) {
      arrivalsAtClearing = arrivals;
      consumer.redeliverUnacknowledgedMessages();
    }
    queueGeneration = current;
    return needed;
  }

  private record Listener(FailoverRole role, @Nullable ConsumerEventListener application)
      implements ConsumerEventListener {
    @Override
    public void becameActive(Consumer<?> consumer, int partition) {
      role.state = State.ACTIVE;
      if (application != null) {
        application.becameActive(consumer, partition);
      }
    }

    @Override
    public void becameInactive(Consumer<?> consumer, int partition) {
      role.generation.incrementAndGet();
      role.state = State.INACTIVE;
      if (application != null) {
        application.becameInactive(consumer, partition);
      }
    }
  }
}
