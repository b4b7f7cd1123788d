package io.floatvalve.spring.internal.listener;

import io.floatvalve.BatchHandler;
import io.floatvalve.spring.internal.argument.ListenerMethod;

/** Puts listeners behind the inbox. There is such a bean only if the optional libraries exist. */
public interface Inboxes {
  /** Throws {@link IllegalArgumentException} if the method's work could happen twice. */
  <T> BatchHandler<T> around(ListenerMethod listener, BatchHandler<T> handler);
}
