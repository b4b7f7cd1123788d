package io.floatvalve.spring.internal.json;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.ser.DefaultSerializerProvider;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The mappers of a codec, which add Floatvalve's rules to that of the application.
 *
 * <p>A mapper of Jackson 2 can change, and a bean may configure it after a codec has been created.
 * So these behave like its own readers and writers: they keep its settings of that moment, and
 * share its mix-ins and subtypes.
 *
 * @param settings the parts of the original that Jackson replaces when it is configured
 */
record Mappers(List<Object> settings, ObjectMapper writing, ObjectMapper reading) {
  /** Returns the earlier mappers if they still fit, because new ones inspect all classes again. */
  static Mappers of(ObjectMapper original, @Nullable Mappers earlier) {
    List<Object> settings =
        List.of(
            original.getSerializationConfig(),
            original.getSerializerFactory(),
            original.getDeserializationConfig(),
            original.getDeserializationContext());
    return earlier != null && earlier.settings.equals(settings)
        ? earlier
        : new Mappers(settings, writing(original), new ReadingMapper(original));
  }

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
}
