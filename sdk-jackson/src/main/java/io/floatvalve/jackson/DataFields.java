package io.floatvalve.jackson;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import java.util.HashSet;
import java.util.Locale;
import java.util.Set;
import java.util.stream.Stream;
import tools.jackson.databind.AnnotationIntrospector;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.cfg.MapperConfig;
import tools.jackson.databind.introspect.AnnotatedClass;
import tools.jackson.databind.introspect.AnnotatedField;
import tools.jackson.databind.introspect.AnnotatedMethod;
import tools.jackson.databind.introspect.BeanPropertyDefinition;
import tools.jackson.databind.introspect.ClassIntrospector;

/** Finds the fields in which a class keeps its data. */
final class DataFields {
  private DataFields() {}

  /** Returns the names that the fields have in the JSON. */
  static Stream<String> namesOf(JavaType type, MapperConfig<?> config) {
    ClassIntrospector classes = config.classIntrospectorInstance();
    return classes
        .introspectForDeserialization(type, classes.introspectClassAnnotations(type))
        .findProperties()
        .stream()
        .map(BeanPropertyDefinition::getName);
  }

  /** Returns false for a class that only marks an event, or tells Jackson to ignore each field. */
  static boolean existIn(AnnotatedClass type, MapperConfig<?> config) {
    AnnotationIntrospector annotations = config.getAnnotationIntrospector();
    Set<String> ignored = new HashSet<>();
    JsonIgnoreProperties.Value named = config.getDefaultPropertyIgnorals(type.getRawType(), type);
    if (named != null) {
      named.getIgnored().forEach(name -> ignored.add(withoutPrefix(name)));
    }
    for (AnnotatedMethod each : type.memberMethods()) {
      if (annotations.hasIgnoreMarker(config, each)) {
        ignored.add(withoutPrefix(each.getName()));
      }
    }
    for (AnnotatedField each : type.fields()) {
      if (!each.isTransient()
          && !annotations.hasIgnoreMarker(config, each)
          && !ignored.contains(withoutPrefix(each.getName()))) {
        return true;
      }
    }
    return false;
  }

  private static String withoutPrefix(String name) {
    return name.replaceFirst("^(get|set|is)(?=[A-Z])", "").toLowerCase(Locale.ROOT);
  }
}
