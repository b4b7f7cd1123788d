package io.floatvalve.spring;

import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.ObjectReader;
import com.fasterxml.jackson.databind.ObjectWriter;
import io.floatvalve.Codec;
import io.floatvalve.Message;
import io.floatvalve.internal.codec.Payloads;
import java.io.IOException;
import java.lang.reflect.Type;
import java.util.Optional;

/** Encodes and decodes JSON with a mapper of Jackson 2. */
final class Jackson2Codec<T> implements Codec<T> {
  private final ObjectReader reader;
  private final ObjectWriter writer;

  Jackson2Codec(Type type, Object objectMapper) {
    ObjectMapper mapper = (ObjectMapper) objectMapper;
    JavaType declared = mapper.constructType(type);
    reader = mapper.readerFor(declared);
    // A generic type needs the declaration for the type information of its content. Other values
    // are written as their own class, so that a subclass keeps its fields.
    writer =
        declared.isContainerType() || (declared.hasGenericTypes() && declared.isFinal())
            ? mapper.writerFor(declared)
            : mapper.writer();
  }

  @Override
  public Message encode(T value) throws IOException {
    if (value == null) {
      throw new IllegalArgumentException("null cannot be published as JSON");
    }
    return Message.builder(writer.writeValueAsBytes(value)).contentType("application/json").build();
  }

  @Override
  @SuppressWarnings("NullAway") // only topics with tombstones have null values
  public T decode(Message message) throws IOException {
    return message.isTombstone()
        ? null
        : Optional.ofNullable(reader.<T>readValue(Payloads.json(message)))
            .orElseThrow(() -> new IllegalArgumentException("the payload is the JSON value null"));
  }
}
