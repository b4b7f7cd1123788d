package io.floatvalve.jackson.internal.jackson2;

import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.databind.AbstractTypeResolver;
import com.fasterxml.jackson.databind.MapperFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.cfg.DeserializerFactoryConfig;
import com.fasterxml.jackson.databind.deser.BeanDeserializerFactory;
import com.fasterxml.jackson.databind.deser.BeanDeserializerModifier;
import com.fasterxml.jackson.databind.deser.Deserializers;
import com.fasterxml.jackson.databind.deser.KeyDeserializers;
import com.fasterxml.jackson.databind.deser.ValueInstantiators;
import com.fasterxml.jackson.databind.introspect.Annotated;
import com.fasterxml.jackson.databind.introspect.AnnotatedClass;
import com.fasterxml.jackson.databind.introspect.NopAnnotationIntrospector;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import org.jspecify.annotations.Nullable;

/**
 * A copy of the application's mapper, with the rules for reading. The method {@code copy} would
 * throw for most subclasses.
 */
@SuppressWarnings("serial") // the mapper is never serialised
final class ReadingMapper extends ObjectMapper {
  ReadingMapper(ObjectMapper original) {
    super(original);
    _deserializationConfig =
        _deserializationConfig.withAppendedAnnotationIntrospector(new MemberRules(true));
    if (!isEnabled(MapperFeature.ACCEPT_CASE_INSENSITIVE_PROPERTIES)) {
      _deserializationConfig =
          _deserializationConfig
              .with(MapperFeature.ACCEPT_CASE_INSENSITIVE_PROPERTIES)
              .withAppendedAnnotationIntrospector(new ExactCase());
    }
    var factory = (BeanDeserializerFactory) _deserializationContext.getFactory();
    _deserializationContext =
        _deserializationContext.with(factory.withConfig(withRules(factory.getFactoryConfig())));
  }

  /**
   * Leaves the mapper's tolerance of case to type IDs and exceptions. Other classes have {@link
   * io.floatvalve.jackson.internal.rules.Spellings}, with which "E" does not overwrite "e".
   */
  private static final class ExactCase extends NopAnnotationIntrospector {
    @Override
    public JsonFormat.@Nullable Value findFormat(Annotated type) {
      return type instanceof AnnotatedClass && !Throwable.class.isAssignableFrom(type.getRawType())
          ? JsonFormat.Value.empty()
              .withoutFeature(JsonFormat.Feature.ACCEPT_CASE_INSENSITIVE_PROPERTIES)
          : null;
    }
  }

  /** A module's modifier would run first, but those of the application expect Jackson's classes. */
  private static DeserializerFactoryConfig withRules(DeserializerFactoryConfig original) {
    return new DeserializerFactoryConfig(
        stream(original.deserializers()).toArray(Deserializers[]::new),
        stream(original.keyDeserializers()).toArray(KeyDeserializers[]::new),
        Stream.concat(stream(original.deserializerModifiers()), Stream.of(new ReadingRules()))
            .toArray(BeanDeserializerModifier[]::new),
        stream(original.abstractTypeResolvers()).toArray(AbstractTypeResolver[]::new),
        stream(original.valueInstantiators()).toArray(ValueInstantiators[]::new)) {};
  }

  private static <T> Stream<T> stream(Iterable<T> parts) {
    return StreamSupport.stream(parts.spliterator(), false);
  }
}
