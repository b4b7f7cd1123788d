package io.floatvalve.rabbitmq.internal.publish;

import io.floatvalve.internal.spi.RepublishListener;
import org.jspecify.annotations.Nullable;

/** Why the broker has not confirmed a retry or a dead letter. */
public record RepublishFailure(Kind kind, String reason) {
  /** The kind selects a method of the engine's {@link RepublishListener}. */
  public enum Kind {
    /** The next attempt may succeed. The broker may also have stored the message. */
    TEMPORARY,
    /** The connection was lost, closed or silent. The broker may have stored the message. */
    NO_ANSWER,
    /** The cause lasts, such as a full queue or a missing permission. */
    LASTING,
    /** No channel could be opened, for example because an alarm blocks the connection. */
    NO_CHANNEL,
    /** The message is larger than the broker accepts. */
    TOO_LARGE
  }

  /** Is called once for each message, on any thread. Must not block. */
  public interface Listener {
    /** The failure is null if the broker has confirmed the message. */
    void done(@Nullable RepublishFailure failure);
  }
}
