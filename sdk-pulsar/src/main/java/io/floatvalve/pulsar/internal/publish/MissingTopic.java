package io.floatvalve.pulsar.internal.publish;

import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Remembers for a second that the topic of a publisher is missing. So its messages are returned at
 * once, and cause only one check a second, for each of which Pulsar's client logs a warning.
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
  public synchronized BrokerException record(String why, long creations) {
    validUntilNanos = System.nanoTime() + (answer == null ? 0 : VALID_NANOS);
    creationsBefore = creations;
    answer = new BrokerException(Kind.NO_ROUTE, why, null);
    return answer;
  }

  /** Returns the usual reason for {@link #record}. */
  public static String explain(String topic) {
    return String.format(
        "the topic %1$s does not exist, and declare does not create one, because a topic without a"
            + " subscription keeps no message. If the name is right, start its consumer first, or"
            + " call declareSubscription(\"%1$s\", SUBSCRIPTION) of PulsarMessaging. If a retention"
            + " policy keeps the messages, call declareWithoutSubscription(\"%1$s\")",
        topic);
  }
}
