package io.floatvalve.jackson;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.floatvalve.jackson.internal.rules.Getters;
import io.floatvalve.jackson.internal.rules.OtherJackson;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.DeserializationConfig;
import tools.jackson.databind.cfg.MapperConfig;
import tools.jackson.databind.introspect.Annotated;
import tools.jackson.databind.introspect.AnnotatedMember;
import tools.jackson.databind.introspect.AnnotatedMethod;
import tools.jackson.databind.introspect.NopAnnotationIntrospector;

/** Tells Jackson about fields and accessors, where the application's annotations say nothing. */
final class MemberRules extends NopAnnotationIntrospector {
  private static final long serialVersionUID = 1;

  @Override
  public @Nullable String findImplicitPropertyName(MapperConfig<?> config, AnnotatedMember member) {
    if (!(member instanceof AnnotatedMethod)) {
      return null;
    }
    String name = Getters.fieldOfIdeAccessor(member.getMember());
    return name == null && config instanceof DeserializationConfig && !isReadOnly(member)
        ? Getters.fieldWithoutSetter(member.getMember())
        : name;
  }

  private static boolean isReadOnly(AnnotatedMember getter) {
    JsonProperty named = getter.getAnnotation(JsonProperty.class);
    return named != null && named.access() == JsonProperty.Access.READ_ONLY;
  }

  @Override
  public @Nullable Object findSerializer(MapperConfig<?> config, Annotated member) {
    String problem =
        member instanceof AnnotatedMember
            ? OtherJackson.VERSION_2.inWriting(member::getAnnotation)
            : null;
    return problem == null ? null : Refusals.ofWriting(problem, true);
  }

  @Override
  public @Nullable Object findDeserializer(MapperConfig<?> config, Annotated member) {
    String problem =
        member instanceof AnnotatedMember
            ? OtherJackson.VERSION_2.inReading(member::getAnnotation)
            : null;
    return problem == null ? null : Refusals.ofReading(problem, true);
  }
}
