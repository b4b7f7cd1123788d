package io.floatvalve.jdbc.internal.table;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.Message;
import io.floatvalve.internal.outbox.StandaloneMessage;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;

/**
 * Converts a message to the bytes of its row, and back: a version, a map of the properties that are
 * set, and the payload. Each value has a letter for its type and a length, so that a header keeps
 * its type. This is a stored format.
 */
public final class StoredMessage {
  private static final byte VERSION = 1;

  /** The types whose values are stored as their text. */
  @SuppressWarnings("ImmutableEnumChecker") // the functions have no state
  private enum Scalar {
    STRING('S', String.class, text -> text),
    BOOLEAN('z', Boolean.class, Boolean::valueOf),
    BYTE('b', Byte.class, Byte::valueOf),
    SHORT('s', Short.class, Short::valueOf),
    INTEGER('i', Integer.class, Integer::valueOf),
    LONG('l', Long.class, Long::valueOf),
    FLOAT('f', Float.class, Float::valueOf),
    DOUBLE('d', Double.class, Double::valueOf),
    DECIMAL('D', BigDecimal.class, BigDecimal::new),
    INSTANT('T', Instant.class, Instant::parse),
    DURATION('P', Duration.class, Duration::parse);

    static final List<Scalar> ALL = List.of(values());

    final char letter;
    final Class<?> type;
    final Function<String, Object> parser;

    Scalar(char letter, Class<?> type, Function<String, Object> parser) {
      this.letter = letter;
      this.type = type;
      this.parser = parser;
    }
  }

  private StoredMessage() {}

  static byte[] write(StandaloneMessage stored) {
    Message m = stored.message();
    Map<String, Object> all = new LinkedHashMap<>();
    all.put("id", m.messageId());
    all.put("key", m.key());
    all.put("routing-key", m.routingKey());
    all.put("content-type", m.contentType());
    all.put("content-encoding", m.contentEncoding());
    all.put("type", m.type());
    all.put("app-id", m.appId());
    all.put("correlation-id", m.correlationId());
    all.put("reply-to", m.replyTo());
    all.put("timestamp", m.timestamp());
    all.put("priority", m.hasPriority() ? m.priority() : null);
    all.put("expiration", m.expiration());
    all.put("deliver-after", m.deliverAfter());
    all.put("transient", m.persistent() ? null : true);
    all.put("optional", m.mandatory() ? null : true);
    all.put("tombstone", m.isTombstone() ? true : null);
    all.put("headers", m.headers().isEmpty() ? null : m.headers());
    all.put("broker", stored.brokerFields().isEmpty() ? null : stored.brokerFields());
    all.values().removeIf(Objects::isNull);
    var bytes = new ByteArrayOutputStream(256);
    try (var out = new DataOutputStream(bytes)) {
      out.write(VERSION);
      writeValue(out, all);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    byte[] row = Arrays.copyOf(bytes.toByteArray(), bytes.size() + m.payload().length);
    System.arraycopy(m.payload(), 0, row, bytes.size(), m.payload().length);
    return row;
  }

  private static void writeValue(DataOutputStream out, Object value) throws IOException {
    if (value instanceof Map<?, ?> map) {
      out.write('M');
      out.writeInt(map.size());
      for (Map.Entry<?, ?> entry : map.entrySet()) {
        writeValue(out, entry.getKey());
        writeValue(out, entry.getValue());
      }
    } else if (value instanceof List<?> list) {
      out.write('A');
      out.writeInt(list.size());
      for (Object each : list) {
        writeValue(out, each);
      }
    } else {
      byte[] bytes = value instanceof byte[] raw ? raw : value.toString().getBytes(UTF_8);
      out.write(value instanceof byte[] ? 'x' : letterOf(value));
      out.writeInt(bytes.length);
      out.write(bytes);
    }
  }

  private static char letterOf(Object value) {
    for (Scalar each : Scalar.ALL) {
      if (each.type.isInstance(value)) {
        return each.letter;
      }
    }
    throw new IllegalArgumentException("cannot store a " + value.getClass().getName());
  }

  /** Throws a {@link RuntimeException} if the bytes are damaged, or from a later version. */
  public static StandaloneMessage read(byte[] row) {
    ByteBuffer in = ByteBuffer.wrap(row);
    if (in.get() != VERSION) {
      throw new IllegalArgumentException("unknown version of a stored message");
    }
    Map<String, Object> all = asMap(readValue(in));
    Message.Builder builder =
        all.containsKey("tombstone")
            ? Message.tombstone(null).toBuilder()
            : Message.builder(take(in, in.remaining()));
    if (all.get("priority") instanceof Integer priority) {
      builder.priority(priority);
    }
    builder
        .messageId((String) all.get("id"))
        .key((String) all.get("key"))
        .routingKey((String) all.get("routing-key"))
        .contentType((String) all.get("content-type"))
        .contentEncoding((String) all.get("content-encoding"))
        .type((String) all.get("type"))
        .appId((String) all.get("app-id"))
        .correlationId((String) all.get("correlation-id"))
        .replyTo((String) all.get("reply-to"))
        .timestamp((Instant) all.get("timestamp"))
        .expiration((Duration) all.get("expiration"))
        .deliverAfter((Duration) all.get("deliver-after"))
        .persistent(!all.containsKey("transient"))
        .mandatory(!all.containsKey("optional"))
        .headers(asMap(all.getOrDefault("headers", Map.of())));
    return new StandaloneMessage(builder.build(), asMap(all.getOrDefault("broker", Map.of())));
  }

  @SuppressWarnings("unchecked") // `readValue` creates only such maps
  private static Map<String, Object> asMap(Object value) {
    return (Map<String, Object>) value;
  }

  private static Object readValue(ByteBuffer in) {
    char letter = (char) in.get();
    int size = Objects.checkIndex(in.getInt(), in.remaining() + 1);
    if (letter == 'M') {
      Map<String, Object> map = new LinkedHashMap<>();
      for (int i = 0; i < size; i++) {
        map.put((String) readValue(in), readValue(in));
      }
      return map;
    }
    if (letter == 'A') {
      List<Object> list = new ArrayList<>();
      for (int i = 0; i < size; i++) {
        list.add(readValue(in));
      }
      return list;
    }
    return letter == 'x' ? take(in, size) : parse(letter, new String(take(in, size), UTF_8));
  }

  private static Object parse(char letter, String text) {
    for (Scalar each : Scalar.ALL) {
      if (each.letter == letter) {
        return each.parser.apply(text);
      }
    }
    throw new IllegalArgumentException("unknown type in a stored message");
  }

  private static byte[] take(ByteBuffer in, int length) {
    byte[] bytes = new byte[length];
    in.get(bytes);
    return bytes;
  }
}
