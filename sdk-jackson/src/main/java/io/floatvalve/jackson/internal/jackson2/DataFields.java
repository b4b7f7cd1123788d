package io.floatvalve.jackson.internal.jackson2;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.databind.AnnotationIntrospector;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.BeanProperty;
import com.fasterxml.jackson.databind.DeserializationConfig;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.PropertyName;
import com.fasterxml.jackson.databind.cfg.MapperConfig;
import com.fasterxml.jackson.databind.deser.BeanDeserializerBase;
import com.fasterxml.jackson.databind.deser.SettableBeanProperty;
import com.fasterxml.jackson.databind.introspect.AnnotatedClass;
import com.fasterxml.jackson.databind.introspect.AnnotatedMember;
import com.fasterxml.jackson.databind.introspect.BeanPropertyDefinition;
import com.fasterxml.jackson.databind.util.NameTransformer;
import io.floatvalve.jackson.internal.rules.ClassRules;
import io.floatvalve.jackson.internal.rules.Getters;
import io.floatvalve.jackson.internal.rules.IgnoredFields;
import io.floatvalve.jackson.internal.rules.Spellings;
import java.util.Set;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import org.jspecify.annotations.Nullable;

/** Asks Jackson for the fields in which a class keeps its data. */
final class DataFields {
  private DataFields() {}

  /** Returns the names that the fields have in the JSON. */
  static Stream<String> namesOf(JavaType type, DeserializationConfig config) {
    return config.introspect(type).findProperties().stream().map(BeanPropertyDefinition::getName);
  }

  static boolean existIn(AnnotatedClass type, MapperConfig<?> config) {
    AnnotationIntrospector annotations = config.getAnnotationIntrospector();
    Stream<String> annotated =
        Stream.<AnnotatedMember>concat(stream(type.memberMethods()), stream(type.fields()))
            .filter(each -> annotations.hasIgnoreMarker(each))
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
    stream(bean.getClassInfo().fields())
        .filter(each -> config.getAnnotationIntrospector().hasIgnoreMarker(each))
        .map(AnnotatedMember::getName)
        .filter(fields::hasOtherName)
        .forEach(spellings::addIgnored);
    bean.getIgnoredPropertyNames().forEach(spellings::addIgnored);
    ignoredIn(bean.getClassInfo(), config)
        .findIgnoredForDeserialization()
        .forEach(spellings::addIgnored);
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
      SettableBeanProperty field, DeserializationConfig config, Spellings.Builder spellings) {
    AnnotatedMember member = field.getMember();
    NameTransformer unwrapped =
        member == null
            ? null
            : config.getAnnotationIntrospector().findUnwrappingNameTransformer(member);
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
