package io.floatvalve.spring.internal.argument;

import jakarta.validation.ConstraintViolation;
import jakarta.validation.ElementKind;
import jakarta.validation.Path;
import java.lang.annotation.Annotation;
import java.util.Objects;
import java.util.Set;
import java.util.StringJoiner;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.util.ObjectUtils;

/**
 * Builds the text of the exception for an invalid message. It names the fields and the constraints,
 * but no values or map keys of the payload, because these can be secrets.
 */
final class Violations {
  private static final int MAX_LISTED = 10;

  private final Set<String> texts = new TreeSet<>();

  void add(String prefix, ConstraintViolation<?> violation) {
    String path = path(prefix, violation.getPropertyPath());
    texts.add((path.isEmpty() ? "the value" : path) + " violates " + constraintOf(violation));
  }

  private static String path(String prefix, Path nodes) {
    StringBuilder path = new StringBuilder(prefix);
    for (Path.Node node : nodes) {
      if (node.isInIterable()) {
        path.append('[').append(node.getIndex() == null ? "" : node.getIndex()).append(']');
      }
      if (node.getKind() == ElementKind.PROPERTY) {
        path.append(path.isEmpty() ? "" : ".").append(node.getName());
      }
    }
    return path.toString();
  }

  /**
   * Describes the annotation as the application has written it, such as {@code @Size(max=4)}. The
   * message of the violation is not used, because an expression, a resource bundle or a validator
   * can put the value into it.
   */
  private static String constraintOf(ConstraintViolation<?> violation) {
    Annotation annotation = violation.getConstraintDescriptor().getAnnotation();
    StringJoiner attributes = new StringJoiner(", ", "(", ")").setEmptyValue("");
    new TreeMap<>(AnnotationUtils.getAnnotationAttributes(annotation))
        .forEach(
            (name, value) -> {
              if (!Objects.deepEquals(value, AnnotationUtils.getDefaultValue(annotation, name))) {
                attributes.add(name + "=" + ObjectUtils.nullSafeToString(value));
              }
            });
    return "@" + annotation.annotationType().getSimpleName() + attributes;
  }

  boolean isEmpty() {
    return texts.isEmpty();
  }

  @Override
  public String toString() {
    return texts.stream().limit(MAX_LISTED).collect(Collectors.joining("; "))
        + (texts.size() > MAX_LISTED ? "; and " + (texts.size() - MAX_LISTED) + " more" : "");
  }
}
