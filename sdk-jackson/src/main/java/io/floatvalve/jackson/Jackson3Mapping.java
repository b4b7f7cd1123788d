package io.floatvalve.jackson;

import io.floatvalve.internal.codec.JsonError;
import io.floatvalve.internal.codec.RuleViolation;
import io.floatvalve.jackson.internal.rules.JsonMapping;
import io.floatvalve.jackson.internal.rules.ObjectNames;
import io.floatvalve.jackson.internal.rules.Outline;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiPredicate;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.ObjectReader;
import tools.jackson.databind.ObjectWriter;
import tools.jackson.databind.PropertyName;
import tools.jackson.databind.SerializationConfig;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.deser.bean.BeanDeserializer;
import tools.jackson.databind.exc.InvalidDefinitionException;
import tools.jackson.databind.exc.MismatchedInputException;
import tools.jackson.databind.json.JsonMapper;

/** Writes and reads one type with Jackson 3. */
final class Jackson3Mapping implements JsonMapping {
  private final Mappers mappers;
  private final JavaType type;
  private final Function<Object, byte[]> writer;
  private final ObjectReader reader;

  /** An {@link ObjectDeserializer} creates a {@link DecimalParser} itself. */
  private final boolean hasOwnParser;

  Jackson3Mapping(Mappers mappers, JavaType type) {
    this.mappers = mappers;
    this.type = type;
    writer = writerOf(mappers.writing(), type);
    reader = mappers.reading().readerFor(type);
    hasOwnParser = inspect((found, context) -> found instanceof ObjectDeserializer);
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

  @Override
  public boolean callsConstructor() {
    return inspect(
        (found, context) ->
            (found instanceof ObjectDeserializer ? found.getDelegatee() : found)
                    instanceof BeanDeserializer own
                && type.hasRawClass(own.handledType())
                && context.introspectBeanDescription(type).getFactoryMethods().isEmpty());
  }

  private boolean inspect(BiPredicate<ValueDeserializer<?>, DeserializationContext> test) {
    try (JsonParser parser = reader.createParser("")) {
      DeserializationContext context = (DeserializationContext) parser.objectReadContext();
      return test.test(context.findRootValueDeserializer(type), context);
    } catch (JacksonException e) {
      return false; // such a class can still be written
    }
  }

  @Override
  public JsonMapping forSubclass(Class<?> subclass) {
    return new Jackson3Mapping(
        mappers, reader.typeFactory().constructSpecializedType(type, subclass));
  }

  @Override
  public byte[] write(Object value) {
    try {
      return writer.apply(value);
    } catch (JacksonException | RuleViolation e) {
      throw pathOf(e).insteadOfWriting(e);
    }
  }

  @Override
  public @Nullable Object read(byte[] json) {
    try {
      return hasOwnParser ? reader.readValue(json) : read(reader, reader.createParser(json));
    } catch (RuntimeException e) {
      if (!ObjectNames.needsOutline(e)) {
        throw explain(e);
      }
    }
    try {
      Outline outline = Outlines.of(json, reader);
      return read(
          reader.withAttribute(Outline.class, outline), Outlines.copy(json, reader, outline));
    } catch (RuntimeException e) {
      throw explain(e);
    }
  }

  private static @Nullable Object read(ObjectReader reader, JsonParser parser) {
    try (parser) {
      return reader.readValue(new DecimalParser(parser));
    }
  }

  private JsonError pathOf(RuntimeException thrown) {
    JsonError error =
        new JsonError(
            type.getRawClass(),
            owner ->
                DataFields.namesOf(mappers.reading().constructType(owner), reader.getConfig()));
    if (thrown instanceof JacksonException e) {
      e.getPath().forEach(at -> error.enter(at.from(), at.getPropertyName(), at.getIndex()));
    }
    return error;
  }

  private IllegalArgumentException explain(RuntimeException thrown) {
    JsonError error = pathOf(thrown);
    if (thrown instanceof InvalidDefinitionException e && e.getType() != null) {
      return error.insteadOf(e, e.getType().getRawClass());
    }
    return error.insteadOf(
        thrown, thrown instanceof MismatchedInputException e ? e.getTargetType() : null);
  }
}
