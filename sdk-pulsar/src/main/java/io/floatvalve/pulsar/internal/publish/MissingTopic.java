package io.floatvalve.pulsar.internal.publish;

import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Remembers for a second that the topic of a publisher is missing. So its messages are returned at
 * once, and cause only one lookup a second, for each of which Pulsar's client logs a warning.
 *
 * <p>The first answer is not remembered, because applications often open a publisher just before
 * its topic is created. Thread-safe.
 */
public final class MissingTopic {
  private static final long VALID_NANOS = TimeUnit.SECONDS.toNanos(1);

  private @Nullable BrokerException answer;
  private long validUntilNanos;
  private long creationsBefore;

  /**
   * Throws if the last answer is still valid.
   *
   * @param creations how many declarations and consumers this {@code Messaging} has had. Each of
   *     them may have created the topic
   */
  public synchronized void throwIfKnown(long creations) {
    if (answer != null && creations == creationsBefore && validUntilNanos - System.nanoTime() > 0) {
      throw answer;
    }
  }

  /** Records the answer of a lookup that began after this many creations, and returns its error. */
  public synchronized BrokerException record(String topic, long creations) {
    validUntilNanos = System.nanoTime() + (answer == null ? 0 : VALID_NANOS);
    creationsBefore = creations;
    answer =
        new BrokerException(
            Kind.NO_ROUTE,
            "the topic "
                + topic
                + " does not exist, so nothing would keep the message. Check its name and namespace, and start"
                + " its consumer or call declareSubscription",
            null);
    return answer;
  }
}
