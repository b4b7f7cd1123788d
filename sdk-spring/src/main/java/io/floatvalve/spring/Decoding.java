package io.floatvalve.spring;

import io.floatvalve.Codec;
import io.floatvalve.Message;

/** The codec of a listener, which never publishes. */
@FunctionalInterface
interface Decoding extends Codec<Object> {
  @Override
  default Message encode(Object value) {
    throw new UnsupportedOperationException("the codec of a listener only decodes");
  }
}
