package io.floatvalve.rabbitmq.internal.topology;

import io.floatvalve.internal.spi.BrokerException;

/** Is notified of problems with declarations for which the application does not wait. */
public interface DeclarationListener {
  /** Why a declaration is not in effect. */
  enum Problem {
    REFUSED,
    UNANSWERED,
    QUEUE_UNAVAILABLE
  }

  /** Floatvalve keeps trying. This replaces an earlier problem of the same source. */
  default void failed(Problem problem, String source, BrokerException failure) {}

  /** A declaration has succeeded, or is no longer needed. */
  default void resolved(String source) {}
}
