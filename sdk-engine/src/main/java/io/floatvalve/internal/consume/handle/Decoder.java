package io.floatvalve.internal.consume.handle;

import io.floatvalve.Delivery;

/**
 * Turns a received message into the value that the handler gets. Normally it applies the consumer's
 * {@code Codec}. It takes the whole delivery, so that an adapter can decode the client library's
 * own message instead, as is needed for Pulsar schemas.
 */
@FunctionalInterface
public interface Decoder<T> {
  T decode(Delivery<?> received) throws Exception;
}
