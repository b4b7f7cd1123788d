package io.floatvalve.json;

import static java.nio.charset.StandardCharsets.UTF_8;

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

  /** Returns the JSON with apostrophes for its quotation marks. */
  String text(Object value) throws Exception {
    return new String(writer.write(value), UTF_8).replace('"', '\'');
  }

  <T> T value(String withApostrophes, Class<T> type) throws Exception {
    return type.cast(reader.read(withApostrophes.replace('\'', '"').getBytes(UTF_8), type));
  }

  @Override
  public String toString() {
    return name;
  }
}
