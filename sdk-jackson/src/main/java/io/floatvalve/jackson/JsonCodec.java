package io.floatvalve.jackson;

import io.floatvalve.Codec;
import io.floatvalve.Message;
import io.floatvalve.MessagingException;
import io.floatvalve.internal.codec.Payloads;
import java.lang.reflect.Type;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.type.TypeReference;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.ObjectWriter;
import tools.jackson.databind.PropertyName;
import tools.jackson.databind.SerializationConfig;
import tools.jackson.databind.json.JsonMapper;

/**
 * Encodes values as JSON, and decodes them again, with Jackson. Messages contain no class names:
 * the consumer decides the type. A value of a subtype is written with all its fields. To decode it
 * as that subtype, annotate the declared type with {@code @JsonTypeInfo}.
 *
 * <p>Missing fields become null, so check them in the constructor of your record. Unknown fields
 * are ignored, so a publisher can add fields before its consumers know them. The first message
 * without any known field logs a warning, and so does the first ignored field that resembles a
 * member of the class. A null value can be neither encoded nor decoded. Charsets and gzip are read
 * as by {@link Codec#text}.
 *
 * <p>To read Kotlin classes, add {@code tools.jackson.module:jackson-module-kotlin} to the class
 * path. That does not change the JSON that is written, so existing consumers receive the same
 * names. A few types need the module's own mapper:
 *
 * <ul>
 *   <li>an unsigned number that is nullable, in a collection or too large for the signed type
 *   <li>a value class in a collection or a nullable property, if its value is private or is itself
 *       an object
 * </ul>
 *
 * <p>{@code kotlin.time.Duration} cannot be read, so use {@code java.time.Duration}.
 */
public final class JsonCodec<T> implements Codec<T> {
  private final Function<Object, byte[]> writer;
  private final ValueReader<T> reader;
  private final EmptyObjectWarnings emptyObjects;

  private JsonCodec(
      JsonMapper writing, JsonMapper mapper, @Nullable JsonMapper anyCase, Type declared) {
    JavaType type = mapper.constructType(declared);
    this.writer = writerOf(writing, type);
    this.emptyObjects = new EmptyObjectWarnings(writing, type);
    this.reader =
        new ValueReader<>(mapper.readerFor(type), anyCase == null ? null : anyCase.readerFor(type));
  }

  private static <T> JsonCodec<T> withOwnMappers(Type type) {
    try {
      return new JsonCodec<>(Mappers.WRITING, Mappers.EXACT_CASE, Mappers.ANY_CASE, type);
    } catch (LinkageError e) {
      if (!e.toString().contains("jackson")) {
        throw e;
      }
      throw new MessagingException(
          "JsonCodec cannot start Jackson, probably because the BOM of a framework has selected an"
              + " older version. Declare com.fasterxml.jackson.core:jackson-annotations 2.21 or newer"
              + " as a dependency: "
              + e,
          e);
    }
  }

  /**
   * Jackson writes a root value with only the fields of the declared type. It writes the content of
   * a reference with the fields of its actual class, and with the type information of the declared
   * type. The reference itself does not appear in the JSON.
   */
  private static Function<Object, byte[]> writerOf(JsonMapper mapper, JavaType type) {
    if (type.isJavaLangObject()) {
      return mapper::writeValueAsBytes;
    }
    JavaType reference =
        mapper.getTypeFactory().constructReferenceType(AtomicReference.class, type);
    ObjectWriter writer = withRootNameOf(type, mapper.writer().forType(reference));
    return value -> writer.writeValueAsBytes(new AtomicReference<>(value));
  }

  /** A mapper that wraps root values would otherwise name them after the reference. */
  private static ObjectWriter withRootNameOf(JavaType type, ObjectWriter writer) {
    SerializationConfig config = writer.getConfig();
    if (!config.useRootWrapping()) {
      return writer;
    }
    var annotations = config.classIntrospectorInstance().introspectClassAnnotations(type);
    PropertyName name = config.getAnnotationIntrospector().findRootName(config, annotations);
    return name != null && name.hasSimpleName()
        ? writer.withRootName(name)
        : writer.withRootName(type.getRawClass().getSimpleName());
  }

  /**
   * Returns a codec for a class, with Floatvalve's own Jackson mapper. The default values of Kotlin
   * classes apply, times can be seconds or milliseconds since 1970, and a fraction for an integer
   * causes an exception.
   *
   * <p>Field names match in upper and lower case. A name that differs in case takes a second
   * attempt, so a mapper with the publisher's naming strategy is faster.
   */
  public static <T> JsonCodec<T> of(Class<T> type) {
    return withOwnMappers(type);
  }

  /**
   * Like {@link #of(Class)}, for a generic type, such as {@code JsonCodec.of(new
   * TypeReference<List<Order>>() {})}.
   */
  public static <T> JsonCodec<T> of(TypeReference<T> type) {
    return withOwnMappers(type.getType());
  }

  /** Returns a codec that uses the application's own Jackson mapper. */
  public static <T> JsonCodec<T> of(Class<T> type, JsonMapper mapper) {
    return new JsonCodec<>(mapper, mapper, null, type);
  }

  /** Returns a codec for a generic type, with the application's own Jackson mapper. */
  public static <T> JsonCodec<T> of(TypeReference<T> type, JsonMapper mapper) {
    return new JsonCodec<>(mapper, mapper, null, type.getType());
  }

  /**
   * Returns a message with the value as JSON in UTF-8, and with the content type {@code
   * application/json}. Logs one warning for a class whose fields are all left out, because it has
   * no getters.
   */
  @Override
  public Message encode(T value) {
    if (value == null) {
      throw new IllegalArgumentException("null cannot be published as JSON");
    }
    byte[] json = writer.apply(value);
    emptyObjects.check(value.getClass());
    return Message.builder(json).contentType("application/json").build();
  }

  /** Returns null only for a {@link Message#isTombstone tombstone}. */
  @Override
  @SuppressWarnings("NullAway") // only topics with tombstones have null values
  public T decode(Message message) {
    if (message.isTombstone()) {
      return null;
    }
    @Nullable T value = reader.read(Payloads.json(message));
    if (value == null) {
      throw new IllegalArgumentException("the payload is the JSON value null");
    }
    return value;
  }
}
