package io.floatvalve.jackson;

import com.fasterxml.jackson.annotation.JacksonAnnotation;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.databind.BeanProperty;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.annotation.JsonSerialize;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.jsonFormatVisitors.JsonFormatVisitorWrapper;
import tools.jackson.databind.jsonFormatVisitors.JsonObjectFormatVisitor;

/**
 * Warns of a class that Jackson writes as {@code {}}, because its fields have no getters. It asks
 * the mapper about the class of a value and the declared types of its properties, when it first
 * sees that class. So it needs no change of the application's mapper. Thread-safe.
 */
final class EmptyObjectWarnings {
  private static final Logger LOG = LoggerFactory.getLogger(JsonCodec.class);
  private static final Set<String> REPORTED = ConcurrentHashMap.newKeySet();

  /** A generic class can have an endless chain of property types. */
  private static final int MAX_TYPES = 200;

  private final JsonMapper mapper;
  private final JavaType declared;
  private final Set<Class<?>> checked = ConcurrentHashMap.newKeySet();

  EmptyObjectWarnings(JsonMapper mapper, JavaType declared) {
    this.mapper = mapper;
    this.declared = declared;
  }

  void check(Class<?> ofValue) {
    if (checked.contains(ofValue) || !checked.add(ofValue)) {
      return;
    }
    try {
      boolean asDeclared = declared.isContainerType() || declared.hasRawClass(ofValue);
      visit(asDeclared ? declared : mapper.constructType(ofValue), new HashSet<>());
    } catch (RuntimeException | LinkageError e) { // the value was written, so it must be published
      LOG.debug("The properties of {} are unknown", ofValue.getName(), e);
    }
  }

  private void visit(JavaType type, Set<JavaType> seen) {
    if (seen.size() >= MAX_TYPES || !seen.add(type)) {
      return;
    }
    if (type.getContentType() != null) {
      visit(type.getContentType(), seen);
      return;
    }
    Shape shape = new Shape();
    mapper.acceptJsonFormatVisitor(type, shape);
    if (shape.isObject && shape.properties.isEmpty() && type.isConcrete()) {
      warnIfFieldsAreLost(type.getRawClass());
    }
    for (BeanProperty each : shape.properties) {
      if (each.getAnnotation(JsonSerialize.class) == null) {
        visit(each.getType(), seen);
      }
    }
  }

  private static void warnIfFieldsAreLost(Class<?> type) {
    if (hasDataFields(type) && !choosesItsProperties(type) && REPORTED.add(type.getName())) {
      LOG.warn(
          "{} is written as JSON without any of its fields, because they have no getters. Make it a"
              + " record, or add getters or @JsonProperty. This is logged once.",
          type.getName());
    }
  }

  private static boolean hasDataFields(Class<?> type) {
    return withOwnSuperclasses(type)
        .flatMap(each -> Stream.of(each.getDeclaredFields()))
        .anyMatch(EmptyObjectWarnings::isData);
  }

  private static boolean isData(Field field) {
    return (field.getModifiers() & (Modifier.STATIC | Modifier.TRANSIENT)) == 0
        && !field.isSynthetic()
        && !isAnnotatedForJackson(field);
  }

  private static boolean choosesItsProperties(Class<?> type) {
    JsonIgnoreProperties ignored = type.getAnnotation(JsonIgnoreProperties.class);
    return (ignored != null && ignored.value().length > 0)
        || withOwnSuperclasses(type)
            .flatMap(each -> Stream.of(each.getDeclaredMethods()))
            .anyMatch(each -> each.getParameterCount() == 0 && isAnnotatedForJackson(each));
  }

  private static Stream<Class<?>> withOwnSuperclasses(Class<?> type) {
    return Stream.iterate(
        type, each -> each != null && each.getClassLoader() != null, Class::getSuperclass);
  }

  private static boolean isAnnotatedForJackson(AnnotatedElement member) {
    return Stream.of(member.getAnnotations())
        .anyMatch(each -> each.annotationType().isAnnotationPresent(JacksonAnnotation.class));
  }

  /** What the mapper writes for a type. */
  private static final class Shape extends JsonFormatVisitorWrapper.Base {
    private final List<BeanProperty> properties = new ArrayList<>();
    private boolean isObject;

    @Override
    public JsonObjectFormatVisitor expectObjectFormat(JavaType type) {
      isObject = true;
      return new JsonObjectFormatVisitor.Base(getContext()) {
        @Override
        public void property(BeanProperty property) {
          properties.add(property);
        }

        @Override
        public void optionalProperty(BeanProperty property) {
          properties.add(property);
        }
      };
    }
  }
}
