package io.floatvalve.jackson.internal.jackson2;

import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.databind.introspect.Annotated;
import com.fasterxml.jackson.databind.introspect.AnnotatedMember;
import com.fasterxml.jackson.databind.introspect.AnnotatedMethod;
import com.fasterxml.jackson.databind.introspect.NopAnnotationIntrospector;
import io.floatvalve.jackson.internal.rules.Getters;
import io.floatvalve.jackson.internal.rules.OtherJackson;
import org.jspecify.annotations.Nullable;

/** Tells Jackson about fields and accessors, where the application's annotations say nothing. */
final class MemberRules extends NopAnnotationIntrospector {
  private static final long serialVersionUID = 1;

  private final boolean forReading;

  MemberRules(boolean forReading) {
    this.forReading = forReading;
  }

  @Override
  public @Nullable String findImplicitPropertyName(AnnotatedMember member) {
    return forReading && member instanceof AnnotatedMethod && !isReadOnly(member)
        ? Getters.fieldWithoutSetter(member.getMember())
        : null;
  }

  private static boolean isReadOnly(AnnotatedMember getter) {
    JsonProperty named = getter.getAnnotation(JsonProperty.class);
    return named != null && named.access() == JsonProperty.Access.READ_ONLY;
  }

  @Override
  public @Nullable Object findSerializer(Annotated member) {
    String problem =
        member instanceof AnnotatedMember
            ? OtherJackson.VERSION_3.inWriting(member::getAnnotation)
            : null;
    return problem == null ? null : Refusals.ofWriting(problem);
  }

  @Override
  public @Nullable Object findDeserializer(Annotated member) {
    String problem =
        member instanceof AnnotatedMember
            ? OtherJackson.VERSION_3.inReading(member::getAnnotation)
            : null;
    return problem == null ? null : Refusals.ofReading(problem);
  }
}
