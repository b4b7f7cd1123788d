package io.floatvalve.json;

import io.floatvalve.Codec;
import io.floatvalve.Message;
import java.util.function.Function;

/** A codec or a plain mapper, as something that writes and reads JSON. */
record Side(String name, Writer writer, Reader reader) {
  interface Writer {
    byte[] write(Object value) throws Exception;
  }

  interface Reader {
    Object read(byte[] json, Class<?> type) throws Exception;
  }

  @SuppressWarnings("unchecked") // the codec is that of the value's class
  static Side ofCodecs(String name, Function<Class<?>, Codec<?>> codecs) {
    return new Side(
        name,
        value -> ((Codec<Object>) codecs.apply(value.getClass())).encode(value).payload(),
        (json, type) -> codecs.apply(type).decode(Message.of(json)));
  }

  @Override
  public String toString() {
    return name;
  }
}
