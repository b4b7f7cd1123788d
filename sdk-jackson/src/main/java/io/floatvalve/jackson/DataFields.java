package io.floatvalve.jackson;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import io.floatvalve.jackson.internal.rules.ClassRules;
import io.floatvalve.jackson.internal.rules.Getters;
import io.floatvalve.jackson.internal.rules.IgnoredFields;
import io.floatvalve.jackson.internal.rules.Spellings;
import java.util.Set;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.AnnotationIntrospector;
import tools.jackson.databind.BeanDescription;
import tools.jackson.databind.BeanProperty;
import tools.jackson.databind.DeserializationConfig;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.PropertyName;
import tools.jackson.databind.cfg.MapperConfig;
import tools.jackson.databind.deser.SettableBeanProperty;
import tools.jackson.databind.deser.bean.BeanDeserializerBase;
import tools.jackson.databind.introspect.AnnotatedClass;
import tools.jackson.databind.introspect.AnnotatedMember;
import tools.jackson.databind.introspect.BeanPropertyDefinition;
import tools.jackson.databind.introspect.ClassIntrospector;
import tools.jackson.databind.util.NameTransformer;

/** Asks Jackson for the fields in which a class keeps its data. */
final class DataFields {
  private DataFields() {}

  static BeanDescription describe(JavaType type, MapperConfig<?> config) {
    ClassIntrospector classes = config.classIntrospectorInstance();
    return classes.introspectForDeserialization(type, classes.introspectClassAnnotations(type));
  }

  /** Returns the names that the fields have in the JSON. */
  static Stream<String> namesOf(JavaType type, MapperConfig<?> config) {
    return describe(type, config).findProperties().stream().map(BeanPropertyDefinition::getName);
  }

  static boolean existIn(AnnotatedClass type, MapperConfig<?> config) {
    AnnotationIntrospector annotations = config.getAnnotationIntrospector();
    Stream<String> annotated =
        Stream.<AnnotatedMember>concat(stream(type.memberMethods()), stream(type.fields()))
            .filter(each -> annotations.hasIgnoreMarker(config, each))
            .map(AnnotatedMember::getName);
    return ClassRules.hasData(
        stream(type.fields()).filter(each -> !each.isTransient()).map(AnnotatedMember::getName),
        Stream.concat(annotated, ignoredIn(type, config).getIgnored().stream()));
  }

  static Spellings spellings(
      BeanDeserializerBase standard, BeanDescription bean, DeserializationConfig config) {
    IgnoredFields fields = ignorableFields(bean);
    var spellings = new Spellings.Builder(existIn(bean.getClassInfo(), config), fields);
    standard.properties().forEachRemaining(each -> add(each, config, spellings));
    KotlinNames.forEachWritten(bean, spellings::addSpelling);
    stream(bean.getClassInfo().fields())
        .filter(each -> config.getAnnotationIntrospector().hasIgnoreMarker(config, each))
        .map(AnnotatedMember::getName)
        .filter(fields::hasOtherName)
        .forEach(spellings::addIgnored);
    bean.getIgnoredPropertyNames().forEach(spellings::addIgnored);
    ignoredIn(bean.getClassInfo(), config)
        .findIgnoredForDeserialization()
        .forEach(spellings::addIgnored);
    Constructors.skippedParameters(standard, bean.getClassInfo(), config)
        .filter(
            name ->
                bean.findProperties().stream()
                    .noneMatch(each -> Spellings.areAlike(each.getInternalName(), name)))
        .forEach(spellings::addSkipped);
    return spellings.build();
  }

  /** An annotation on an accessor asks for its field, even if the Java field is ignored. */
  private static IgnoredFields ignorableFields(BeanDescription bean) {
    var fields =
        new IgnoredFields(
            stream(bean.getClassInfo().fields()).map(AnnotatedMember::getName).toList());
    for (BeanPropertyDefinition each : bean.findProperties()) {
      if (hasOnlyMisnamedGetter(each)) {
        fields.addWithoutSetter(each.getName());
      } else if (!each.isExplicitlyIncluded()) {
        fields.addDerived(each.getName(), each.getInternalName());
      }
    }
    return fields;
  }

  /** Returns the names that a field tells Jackson to ignore in its value. */
  static Set<String> ignoredBy(@Nullable BeanProperty field, MapperConfig<?> config) {
    AnnotatedMember member = field == null ? null : field.getMember();
    JsonIgnoreProperties.Value ignored =
        member == null
            ? null
            : config.getAnnotationIntrospector().findPropertyIgnoralByName(config, member);
    return ignored == null ? Set.of() : ignored.findIgnoredForDeserialization();
  }

  /** The class may ignore "admin", which Jackson does not connect with the field isAdmin. */
  static boolean isIgnoredAsGetter(
      BeanPropertyDefinition field, AnnotatedClass owner, MapperConfig<?> config) {
    return ignoredIn(owner, config).findIgnoredForDeserialization().stream()
            .anyMatch(each -> Spellings.areAlike(each, field.getName()))
        && hasOnlyMisnamedGetter(field);
  }

  private static boolean hasOnlyMisnamedGetter(BeanPropertyDefinition field) {
    return !field.hasConstructorParameter()
        && field.hasGetter()
        && Getters.fieldWithoutSetter(field.getGetter().getMember()) != null;
  }

  private static void add(
      SettableBeanProperty field, MapperConfig<?> config, Spellings.Builder spellings) {
    AnnotatedMember member = field.getMember();
    NameTransformer unwrapped =
        member == null
            ? null
            : config.getAnnotationIntrospector().findUnwrappingNameTransformer(config, member);
    if (unwrapped != null) {
      spellings.addUnwrapped(namesOf(field.getType(), config).map(unwrapped::transform));
    } else {
      Stream<String> aliases = field.findAliases(config).stream().map(PropertyName::getSimpleName);
      spellings.addField(field.getName(), field.getType().getRawClass(), aliases);
    }
  }

  private static JsonIgnoreProperties.Value ignoredIn(AnnotatedClass type, MapperConfig<?> config) {
    return JsonIgnoreProperties.Value.merge(
        JsonIgnoreProperties.Value.empty(),
        config.getDefaultPropertyIgnorals(type.getRawType(), type));
  }

  private static <T> Stream<T> stream(Iterable<T> members) {
    return StreamSupport.stream(members.spliterator(), false);
  }
}
