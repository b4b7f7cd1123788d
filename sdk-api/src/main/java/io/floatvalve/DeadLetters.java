package io.floatvalve;

import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * A selection of the messages in a dead-letter queue or topic. Immutable: each setting returns a
 * new selection.
 *
 * <p>{@link #forEach} and {@link #replay} read only the messages that are there when they start.
 * They block until they are done, and run filters and actions on the calling thread. They throw a
 * {@link MessagingException} if the broker refuses, or does not answer within 30 seconds. After a
 * failure or a crash, no message is lost, but some can exist twice.
 */
public interface DeadLetters {
  /**
   * Pulsar: names the subscription of the consumer that failed. Required there, and without effect
   * elsewhere.
   */
  DeadLetters subscription(String name);

  /** Selects only the dead letters that pass this filter and all earlier ones. */
  DeadLetters filter(Predicate<? super DeadLetter> filter);

  /**
   * Selects at most this many of the dead letters that pass the filters; at least 1. Default: all.
   */
  DeadLetters limit(long count);

  /**
   * Sets the {@linkplain DeadLetter#origin origin} of those dead letters whose headers name none.
   */
  DeadLetters defaultOrigin(String name);

  /**
   * Passes each selected dead letter to an action, and returns their number. All of them stay.
   *
   * <p>A quorum queue of RabbitMQ counts each requeue against its delivery limit. So its messages
   * are moved to its end instead, which needs the permission to publish.
   */
  long forEach(Consumer<? super DeadLetter> action);

  /**
   * Sends the selected dead letters back to the consumer that failed, and returns their number.
   * They start again at attempt 1. Each is removed after the broker has confirmed its copy.
   *
   * @throws MessagingException at the end, if some could not be replayed. Those stay dead letters
   */
  long replay();
}
