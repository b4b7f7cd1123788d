package io.floatvalve.jackson;

import com.fasterxml.jackson.annotation.JacksonAnnotation;
import com.fasterxml.jackson.annotation.JsonAutoDetect.Visibility;
import io.floatvalve.jackson.internal.rules.Spellings;
import java.lang.invoke.MethodType;
import java.lang.reflect.Modifier;
import java.lang.reflect.Parameter;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.AnnotationIntrospector;
import tools.jackson.databind.BeanDescription;
import tools.jackson.databind.DeserializationConfig;
import tools.jackson.databind.cfg.ConstructorDetector;
import tools.jackson.databind.cfg.MapperConfig;
import tools.jackson.databind.deser.bean.BeanDeserializerBase;
import tools.jackson.databind.introspect.AnnotatedClass;
import tools.jackson.databind.introspect.AnnotatedParameter;
import tools.jackson.databind.introspect.BeanPropertyDefinition;
import tools.jackson.databind.introspect.NopAnnotationIntrospector;
import tools.jackson.databind.introspect.PotentialCreator;
import tools.jackson.databind.json.JsonMapper;

/**
 * Chooses a constructor as Jackson 2 does. That is the one without parameters, because any other
 * skips the initial values and the setters. It need not be public, as with Lombok's builders.
 *
 * <p>The exception is a class with data that only its other constructor can set.
 */
@SuppressWarnings("serial") // the mapper is never serialised
final class Constructors extends NopAnnotationIntrospector {
  private final DeserializationConfig withoutException;

  private Constructors(DeserializationConfig withoutException) {
    this.withoutException = withoutException;
  }

  /** Leaves each setting alone that the application has changed. */
  static JsonMapper.Builder configure(JsonMapper.Builder mapper, DeserializationConfig original) {
    if (original.getConstructorDetector() == ConstructorDetector.DEFAULT) {
      mapper.constructorDetector(
          ConstructorDetector.DEFAULT.withAllowImplicitWithDefaultConstructor(false));
      Constructors exception = new Constructors(mapper.build().deserializationConfig());
      mapper.annotationIntrospector(
          AnnotationIntrospector.pair(mapper.annotationIntrospector(), exception));
    }
    return mapper.changeDefaultVisibility(
        each ->
            each.withCreatorVisibility(Visibility.PUBLIC_ONLY).equals(each)
                ? each.withCreatorVisibility(Visibility.ANY)
                : each);
  }

  @Override
  public @Nullable PotentialCreator findPreferredCreator(
      MapperConfig<?> config,
      AnnotatedClass type,
      List<PotentialCreator> constructors,
      List<PotentialCreator> factories,
      Optional<PotentialCreator> withoutParameters) {
    if (constructors.size() != 1) {
      return null;
    }
    PotentialCreator other = constructors.get(0).introspectParamNames(config);
    if (withoutParameters.isEmpty()) {
      return isPrivateWithOneField(other, type) ? other : null;
    }
    if (!other.creator().isPublic() || !other.hasNameOrInjectForAllParams(config)) {
      return null;
    }
    List<BeanPropertyDefinition> fields =
        DataFields.describe(type.getType(), withoutException).findProperties();
    return IntStream.range(0, other.paramCount()).anyMatch(i -> isNeeded(other, i, type, fields))
        ? other
        : null;
  }

  /** The setting for such a constructor would also make it replace a factory such as valueOf. */
  private boolean isPrivateWithOneField(PotentialCreator constructor, AnnotatedClass type) {
    if (constructor.paramCount() != 1
        || !Modifier.isPrivate(constructor.creator().getMember().getModifiers())) {
      return false;
    }
    BeanDescription bean = DataFields.describe(type.getType(), withoutException);
    return bean.findJsonValueAccessor() == null
        && bean.findProperties().stream()
            .anyMatch(each -> each.getInternalName().equals(constructor.implicitNameSimple(0)));
  }

  private static boolean isNeeded(
      PotentialCreator constructor,
      int index,
      AnnotatedClass type,
      List<BeanPropertyDefinition> fields) {
    String name = String.valueOf(constructor.implicitNameSimple(index));
    AnnotatedParameter given = constructor.param(index);
    List<BeanPropertyDefinition> alike =
        fields.stream().filter(each -> Spellings.areAlike(each.getInternalName(), name)).toList();
    if (!alike.isEmpty()) {
      return alike.stream().noneMatch(each -> canBeSet(each, given));
    }
    // Jackson passes a single parameter the whole value, unless it knows the field.
    return constructor.paramCount() > 1
        && StreamSupport.stream(type.fields().spliterator(), false)
            .anyMatch(each -> Spellings.areAlike(each.getName(), name));
  }

  /** A parameter with another type or its own annotations converts the value. */
  private static boolean canBeSet(BeanPropertyDefinition field, AnnotatedParameter given) {
    return (field.hasSetter() || field.hasField())
        && boxed(field.getRawPrimaryType()) == boxed(given.getRawType())
        && field.getPrimaryType().getBindings().equals(given.getType().getBindings())
        && given
            .annotations()
            .noneMatch(each -> each.annotationType().isAnnotationPresent(JacksonAnnotation.class));
  }

  private static Class<?> boxed(Class<?> type) {
    return MethodType.methodType(type).wrap().returnType();
  }

  /** Returns the parameters of the constructor that Jackson 3 would have called instead. */
  static Stream<String> skippedParameters(
      BeanDeserializerBase found, AnnotatedClass type, DeserializationConfig config) {
    return found.getValueInstantiator().canCreateFromObjectWith()
            || type.getDefaultConstructor() == null
            || type.getConstructors().size() != 1
            || config.getAnnotationIntrospector().allIntrospectors().stream()
                .noneMatch(Constructors.class::isInstance)
            || config
                    .getAnnotationIntrospector()
                    .findCreatorAnnotation(config, type.getDefaultConstructor())
                != null
        ? Stream.empty()
        : type.getConstructors().stream()
            .filter(each -> each.isPublic() && each.getParameterCount() > 1)
            .flatMap(each -> Stream.of(each.getAnnotated().getParameters()))
            .map(Parameter::getName);
  }
}
