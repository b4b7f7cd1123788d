package io.floatvalve.internal.spi;

import io.floatvalve.MessagingException;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** An exception with the kind of failure, so that the engine can decide whether to retry. */
public final class BrokerException extends MessagingException {
  private static final long serialVersionUID = 1L;

  public enum Kind {
    /** No broker answered before the timeout. A retry may succeed. */
    UNREACHABLE,
    /** The broker answers, but this queue or topic does not, or its node is down. */
    UNAVAILABLE,
    /** The broker allows no further channel or connection at the moment. */
    AT_LIMIT,
    /** The broker rejected the credentials, or a permission is missing. */
    REFUSED,
    /** A queue, exchange or topic does not exist. */
    NOT_FOUND,
    /** A publisher cannot open a channel because its topic is missing, and returns its messages. */
    NO_ROUTE,
    /** A queue or topic exists with different properties, or is used by an exclusive consumer. */
    CONFLICT,
    /** The settings can never work with this broker. */
    INVALID,
    /** The settings would work, but the queue cannot keep what they promise. */
    UNSAFE,
    /** The publisher, consumer or connection was already closed. */
    CLOSED
  }

  private final Kind kind;

  /**
   * Creates an exception. The text must name the queue or topic and the cause, and contain no
   * secret.
   */
  public BrokerException(Kind kind, String message, @Nullable Throwable cause) {
    super(message, cause);
    this.kind = Objects.requireNonNull(kind, "kind");
  }

  /**
   * Returns whether trying again is unlikely to help, because the cause is not an unreachable,
   * unavailable or full broker. A caller that waits for the operation then gets this exception.
   */
  public boolean isRefusal() {
    return kind != Kind.UNREACHABLE && kind != Kind.UNAVAILABLE && kind != Kind.AT_LIMIT;
  }

  public Kind kind() {
    return kind;
  }
}
