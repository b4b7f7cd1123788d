package io.floatvalve.internal.consume;

import io.floatvalve.Delivery;

/** Makes the value that a handler receives from a message. */
@FunctionalInterface
public interface Decoder<T> {
  T decode(Delivery<?> received) throws Exception;
}
