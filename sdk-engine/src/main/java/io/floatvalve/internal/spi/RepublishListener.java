package io.floatvalve.internal.spi;

import org.jspecify.annotations.Nullable;

/** Receives the result of {@link ReceiveLink#republish}. */
public interface RepublishListener {
  /**
   * Called when the broker has confirmed, returned or nacked the copy, or when the channel was
   * lost.
   *
   * @param failure null if the broker has confirmed the copy, otherwise the reason without secrets.
   *     Even after a failure, the broker may have stored the copy
   */
  void done(@Nullable String failure);

  /**
   * Called instead of {@link #done} if the copy cannot be stored unchanged, for a lasting reason. A
   * retry then waits in memory. A dead letter stays unacknowledged, and is tried again.
   *
   * @param reason the queue or topic, the cause and the remedy
   */
  default void refused(String reason) {
    done(reason);
  }

  /**
   * Called instead of {@link #done} if the copy is larger than the broker accepts, so that another
   * attempt to publish it cannot succeed.
   *
   * @param reason the size of the copy and the limit
   */
  default void tooLarge(String reason) {
    done(reason);
  }
}
