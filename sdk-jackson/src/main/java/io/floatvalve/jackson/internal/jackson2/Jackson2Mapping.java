package io.floatvalve.jackson.internal.jackson2;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.ObjectReader;
import com.fasterxml.jackson.databind.ObjectWriter;
import com.fasterxml.jackson.databind.deser.BeanDeserializer;
import com.fasterxml.jackson.databind.deser.DefaultDeserializationContext;
import com.fasterxml.jackson.databind.exc.InvalidDefinitionException;
import com.fasterxml.jackson.databind.exc.MismatchedInputException;
import io.floatvalve.Codec;
import io.floatvalve.internal.codec.JsonError;
import io.floatvalve.internal.codec.RuleViolation;
import io.floatvalve.jackson.internal.rules.JsonMapping;
import io.floatvalve.jackson.internal.rules.JsonMessages;
import io.floatvalve.jackson.internal.rules.ObjectNames;
import io.floatvalve.jackson.internal.rules.Outline;
import java.io.IOException;
import java.lang.reflect.Type;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Writes and reads one type with Jackson 2. */
public final class Jackson2Mapping implements JsonMapping {
  private final Mappers mappers;
  private final JavaType type;
  private final ObjectWriter writer;
  private final ObjectReader reader;

  /** An {@link ObjectDeserializer} creates a {@link DecimalParser} itself. */
  private final boolean hasOwnParser;

  private Jackson2Mapping(Mappers mappers, JavaType type) {
    this.mappers = mappers;
    this.type = type;
    reader = strict(mappers.reading().readerFor(type));
    hasOwnParser = findDeserializer() instanceof ObjectDeserializer;
    // A generic type needs the declaration for the type information of its content. Other values
    // are written as their own class, so that a subclass keeps its fields.
    writer =
        type.isContainerType() || (type.hasGenericTypes() && type.isFinal())
            ? mappers.writing().writerFor(type)
            : mappers.writing().writer();
  }

  /** Takes an {@code Object}, so that its caller loads without Jackson 2. */
  public static Function<Type, Codec<?>> codecs(Object objectMapper) {
    ObjectMapper original = (ObjectMapper) objectMapper;
    AtomicReference<@Nullable Mappers> latest = new AtomicReference<>();
    return declared -> {
      Mappers mappers = Mappers.of(original, latest.get());
      latest.set(mappers);
      JavaType type = original.constructType(declared);
      return new JsonMessages<>(type.getRawClass(), new Jackson2Mapping(mappers, type));
    };
  }

  /** The mapper lacks these settings, because the application's deserializers may call it. */
  private static ObjectReader strict(ObjectReader reader) {
    ObjectReader strict =
        reader
            .with(DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES)
            .withAttribute(ObjectDeserializer.WHOLE_PAYLOAD, true);
    return reader.getConfig().hasExplicitTimeZone()
        ? strict
        : strict.without(DeserializationFeature.ADJUST_DATES_TO_CONTEXT_TIME_ZONE);
  }

  @Override
  public boolean callsConstructor() {
    JsonDeserializer<?> found = findDeserializer();
    return (found instanceof ObjectDeserializer ? found.getDelegatee() : found)
            instanceof BeanDeserializer own
        && type.hasRawClass(own.handledType())
        && reader.getConfig().introspect(type).getFactoryMethods().isEmpty();
  }

  private @Nullable JsonDeserializer<?> findDeserializer() {
    var context = (DefaultDeserializationContext) mappers.reading().getDeserializationContext();
    try {
      return context.createDummyInstance(reader.getConfig()).findRootValueDeserializer(type);
    } catch (JsonMappingException e) {
      return null; // such a class can still be written
    }
  }

  @Override
  public JsonMapping forSubclass(Class<?> subclass) {
    return new Jackson2Mapping(
        mappers, reader.getTypeFactory().constructSpecializedType(type, subclass));
  }

  @Override
  public byte[] write(Object value) {
    mappers.shareSerializersForNull();
    try {
      return writer.writeValueAsBytes(value);
    } catch (IOException | RuleViolation e) {
      throw pathOf(e).insteadOfWriting(e);
    }
  }

  @Override
  public @Nullable Object read(byte[] json) {
    try {
      return hasOwnParser ? reader.readValue(json) : read(reader, reader.createParser(json));
    } catch (IOException | RuntimeException e) {
      if (!ObjectNames.needsOutline(e)) {
        throw explain(e);
      }
    }
    try {
      Outline outline = Outlines.of(json, reader);
      return read(
          reader.withAttribute(Outline.class, outline), Outlines.copy(json, reader, outline));
    } catch (IOException | RuntimeException e) {
      throw explain(e);
    }
  }

  private static @Nullable Object read(ObjectReader reader, JsonParser parser) throws IOException {
    try (parser) {
      return reader.readValue(new DecimalParser(parser));
    }
  }

  private JsonError pathOf(Exception thrown) {
    JsonError error =
        new JsonError(
            type.getRawClass(),
            owner ->
                DataFields.namesOf(reader.getConfig().constructType(owner), reader.getConfig()));
    if (thrown instanceof JsonMappingException e) {
      e.getPath().forEach(at -> error.enter(at.getFrom(), at.getFieldName(), at.getIndex()));
    }
    return error;
  }

  private IllegalArgumentException explain(Exception thrown) {
    JsonError error = pathOf(thrown);
    if (thrown instanceof InvalidDefinitionException e && e.getType() != null) {
      return error.insteadOf(e, e.getType().getRawClass());
    }
    return error.insteadOf(
        thrown, thrown instanceof MismatchedInputException e ? e.getTargetType() : null);
  }
}
