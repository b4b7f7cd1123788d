package io.floatvalve.jackson.internal.rules;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.Codec;
import io.floatvalve.Message;
import io.floatvalve.internal.codec.JsonError;
import io.floatvalve.internal.codec.Payloads;
import java.lang.reflect.Modifier;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The part of a codec for JSON that is the same for all versions of Jackson. Thread-safe. */
public final class JsonMessages<T> implements Codec<T> {
  private final JsonMapping declared;
  private final @Nullable Subclasses subclasses;
  private final Map<Class<?>, JsonMapping> bySubclass = new ConcurrentHashMap<>();

  /** Throws an {@link IllegalArgumentException} if a sealed type has two subclasses of one name. */
  public JsonMessages(Class<?> type, JsonMapping mapping) {
    this(mapping, needsNames(type, mapping) ? new Subclasses(type) : null);
  }

  private JsonMessages(JsonMapping declared, @Nullable Subclasses subclasses) {
    this.declared = declared;
    this.subclasses = subclasses;
  }

  private static boolean needsNames(Class<?> type, JsonMapping mapping) {
    if (!type.isSealed() || type.isEnum()) {
      return false;
    }
    return Modifier.isAbstract(type.getModifiers())
        ? mapping.callsConstructor() || cannotCreate(type, new JsonMessages<>(mapping, null))
        : !hasTypeInfo(type);
  }

  private static boolean hasTypeInfo(@Nullable Class<?> type) {
    return type != null
        && (Stream.of(type.getAnnotations())
                .anyMatch(each -> each.annotationType().getSimpleName().equals("JsonTypeInfo"))
            || hasTypeInfo(type.getSuperclass())
            || Stream.of(type.getInterfaces()).anyMatch(JsonMessages::hasTypeInfo));
  }

  /**
   * Returns whether a type is abstract, and its codec has no rule that chooses a subclass. It tries
   * the codec, because such a rule can come from an annotation, a module or a mix-in.
   */
  public static boolean cannotCreate(Class<?> type, Codec<?> codec) {
    try {
      if (Modifier.isAbstract(type.getModifiers())) {
        codec.decode(Message.of("{}".getBytes(UTF_8)));
      }
      return false;
    } catch (Exception e) {
      return e instanceof JsonError.UnsuitableClassException;
    }
  }

  @Override
  public Message encode(T value) {
    if (value == null) {
      throw new IllegalArgumentException("null cannot be published as JSON");
    }
    return Message.builder(declared.write(value))
        .contentType("application/json")
        .type(subclasses == null ? null : Subclasses.nameOf(value))
        .build();
  }

  /** Returns null only for a {@link Message#isTombstone tombstone}. */
  @Override
  // Only topics with tombstones have null values, and the mapping is that of T.
  @SuppressWarnings({"NullAway", "unchecked"})
  public T decode(Message message) {
    if (message.isTombstone()) {
      return null;
    }
    JsonMapping mapping =
        subclasses == null
            ? declared
            : bySubclass.computeIfAbsent(subclasses.namedBy(message), declared::forSubclass);
    byte[] json = Payloads.json(message);
    if (json.length == 0) {
      throw new IllegalArgumentException("the payload is empty");
    }
    Object value;
    try {
      value = mapping.read(json);
    } catch (StackOverflowError e) { // Jackson 2 allows more levels than a stack may hold
      throw new IllegalArgumentException("the JSON is too long or too deep for the thread's stack");
    }
    if (value == null) {
      throw new IllegalArgumentException("the payload is the JSON value null");
    }
    return (T) value;
  }
}
