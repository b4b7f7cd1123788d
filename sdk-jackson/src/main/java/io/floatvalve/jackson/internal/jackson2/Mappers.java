package io.floatvalve.jackson.internal.jackson2;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.ser.DefaultSerializerProvider;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The mappers of a codec, which add Floatvalve's rules to that of the application.
 *
 * <p>A mapper of Jackson 2 can change, and a bean may configure it after a codec has been created.
 * So a later codec then gets new mappers. And an earlier one writes like an {@code ObjectWriter} of
 * the original, which shares its mix-ins, subtypes and serializers for null.
 *
 * @param settings the parts of the original that change when it is configured
 */
record Mappers(
    ObjectMapper original, List<Object> settings, ObjectMapper writing, ObjectMapper reading) {
  /** Returns the earlier mappers if they still fit, because new ones inspect all classes again. */
  static Mappers of(ObjectMapper original, @Nullable Mappers earlier) {
    List<Object> settings =
        List.of(
            original.getSerializationConfig(),
            original.getSerializerFactory(),
            original.getSerializerProvider(),
            original.mixInCount(),
            original.getDeserializationConfig(),
            original.getDeserializationContext());
    return earlier != null && earlier.settings.equals(settings)
        ? earlier
        : new Mappers(original, settings, writing(original), new ReadingMapper(original));
  }

  /**
   * Shares the original's factory, so that the application's serializers find their own mapper in
   * the generator. They may read with it or copy it, and this one lacks the settings for that.
   */
  private static ObjectMapper writing(ObjectMapper original) {
    var serializers = (DefaultSerializerProvider) original.getSerializerProvider();
    return new ObjectMapper(original.getFactory(), serializers.copy(), null)
        .setConfig(
            original
                .getSerializationConfig()
                .withAppendedAnnotationIntrospector(new MemberRules(false)))
        .setSerializerFactory(
            original.getSerializerFactory().withSerializerModifier(new WritingRules()));
  }

  /** The provider itself cannot be shared, because it caches the serializers. */
  void shareSerializersForNull() {
    SerializerProvider from = original.getSerializerProvider();
    SerializerProvider to = writing.getSerializerProvider();
    if (to.getDefaultNullValueSerializer() != from.getDefaultNullValueSerializer()) {
      to.setNullValueSerializer(from.getDefaultNullValueSerializer());
    }
    if (to.getDefaultNullKeySerializer() != from.getDefaultNullKeySerializer()) {
      to.setNullKeySerializer(from.getDefaultNullKeySerializer());
    }
  }
}
