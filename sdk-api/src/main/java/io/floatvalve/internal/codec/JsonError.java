package io.floatvalve.internal.codec;

import io.floatvalve.internal.base.CauseChain;
import java.lang.reflect.Field;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Builds the exception for a value that Jackson cannot map. Jackson's own texts quote the payload,
 * so this class uses only the kind of the error and the names that the application has declared.
 */
public final class JsonError {
  private static final String BAD_CLASS = "InvalidDefinitionException";
  private static final String BAD_VALUE = "InvalidFormatException";

  /** By the name of the exception, which Jackson 2 and 3 share. */
  private static final Map<String, String> PROBLEMS =
      Map.of(
          "StreamReadException",
          "the payload is not valid JSON. Correct the publisher, or use another codec",
          "StreamConstraintsException",
          "the JSON is too long or too deep. Pass a mapper with other StreamReadConstraints",
          "InputCoercionException",
          "the number is out of range. Give the field a larger type",
          "InvalidTypeIdException",
          "the type ID is missing or unknown. Correct the publisher, or add the subclass to"
              + " @JsonSubTypes",
          "PropertyBindingException",
          "the class has no such field. Add it, or let the mapper ignore unknown fields",
          "MismatchedInputException",
          "the value is missing, null or not of %s. Correct the publisher, or change the type. An"
              + " optional field needs a type that allows null",
          BAD_VALUE,
          "the value is not valid for %s. Correct the publisher, or change the type or its format",
          BAD_CLASS,
          "Jackson cannot create %s. An abstract type needs @JsonTypeInfo, and a class needs a"
              + " constructor or a module that Jackson can use, and only one setter for each field");

  private final StringBuilder path;
  private final Function<Class<?>, Stream<String>> properties;

  /**
   * Begins at the declared type, if it is known. The function returns the names that Jackson has
   * for a class.
   */
  public JsonError(@Nullable Class<?> root, Function<Class<?>, Stream<String>> properties) {
    this.path = new StringBuilder(root == null ? "JSON" : root.getSimpleName().replace("[]", ""));
    this.properties = properties;
  }

  /** Adds a step of Jackson's path. Keys of maps and unknown names become an asterisk. */
  public void enter(@Nullable Object owner, @Nullable String name, int index) {
    if (name == null) {
      path.append('[').append(index < 0 ? "*" : index).append(']');
    } else {
      path.append('.').append(owner == null ? "*" : declaredName(classOf(owner), name));
    }
  }

  static Class<?> classOf(Object owner) {
    return owner instanceof Class<?> named ? named : owner.getClass();
  }

  /** Jackson names no properties for a builder, and the mapper of a library is not known. */
  private String declaredName(Class<?> type, String name) {
    if (Map.class.isAssignableFrom(type)) {
      return "*";
    }
    Stream<String> fields =
        superclassesOf(type)
            .flatMap(each -> Stream.of(each.getDeclaredFields()))
            .map(Field::getName)
            .filter(
                each -> each.equals(name) || each.equalsIgnoreCase(name.replaceAll("[_-]", "")));
    return Stream.concat(properties.apply(type).filter(name::equals), fields)
        .findFirst()
        .orElse("*");
  }

  /** Returns the exception for a problem whose text has no part of the payload. */
  private IllegalArgumentException because(String problem) {
    return new IllegalArgumentException(path + ": " + problem);
  }

  /**
   * Returns the exception that replaces one of Jackson. It has a cause only if the application's
   * own code has thrown one.
   */
  public IllegalArgumentException insteadOf(Throwable thrown, @Nullable Class<?> target) {
    return ofRule(thrown)
        .or(() -> ofApplication(thrown))
        .orElseGet(() -> ofJackson(thrown, target));
  }

  /** Like {@link #insteadOf}, for a value that cannot be written. */
  public IllegalArgumentException insteadOfWriting(Throwable thrown) {
    return ofRule(thrown)
        .or(() -> ofApplication(thrown))
        .orElseGet(
            () ->
                because(
                    ("Jackson cannot write the value (%s). Check that the mapper has a module for"
                            + " its type, and that it has no cycle and no null as the key of a map")
                        .formatted(thrown.getClass().getSimpleName())));
  }

  private Optional<IllegalArgumentException> ofRule(Throwable thrown) {
    return CauseChain.of(thrown).stream()
        .filter(RuleViolation.class::isInstance)
        .findFirst()
        .map(rule -> because(String.valueOf(rule.getMessage())));
  }

  private Optional<IllegalArgumentException> ofApplication(Throwable thrown) {
    return CauseChain.of(thrown).stream()
        .filter(JsonError::isFromApplication)
        .findFirst()
        .map(own -> new IllegalArgumentException(path + ": " + own, own));
  }

  private IllegalArgumentException ofJackson(Throwable thrown, @Nullable Class<?> target) {
    if (String.valueOf(thrown.getMessage()).startsWith("Trailing token")) {
      return because("the payload has more than one JSON value. Publish each one by itself");
    }
    String kind =
        CauseChain.of(thrown).stream().flatMap(JsonError::kindsOf).findFirst().orElse(BAD_VALUE);
    String problem =
        PROBLEMS
            .getOrDefault(kind, kind)
            .replace("%s", target == null ? "its type" : "the type " + target.getSimpleName());
    return kind.equals(BAD_CLASS)
        ? new UnsuitableClassException(path + ": " + problem)
        : because(problem);
  }

  private static Stream<String> kindsOf(Throwable thrown) {
    return superclassesOf(thrown.getClass())
        .map(Class::getSimpleName)
        .filter(PROBLEMS::containsKey);
  }

  private static Stream<Class<?>> superclassesOf(Class<?> type) {
    return Stream.iterate(type, Objects::nonNull, Class::getSuperclass);
  }

  /** Includes the copy of Jackson in Pulsar's client. */
  static boolean isOfJackson(String className) {
    return className.startsWith("tools.jackson.") || className.contains("com.fasterxml.jackson.");
  }

  /**
   * Returns whether a constructor, setter or deserializer of the application has thrown. Jackson's
   * modules for data types call other libraries, whose exceptions quote the value too.
   */
  private static boolean isFromApplication(Throwable thrown) {
    boolean outsideJackson = false;
    for (StackTraceElement frame : thrown.getStackTrace()) {
      String name = frame.getClassName();
      if (isOfJackson(name)) {
        return outsideJackson && !name.contains(".datatype.");
      }
      outsideJackson |= !name.matches("(java|javax|jdk|sun|com\\.sun)\\..*");
    }
    return false;
  }

  /** The class is the reason, whatever the payload is. */
  public static final class UnsuitableClassException extends IllegalArgumentException {
    private static final long serialVersionUID = 1;

    UnsuitableClassException(String message) {
      super(message);
    }
  }
}
