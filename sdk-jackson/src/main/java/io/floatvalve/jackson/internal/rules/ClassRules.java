package io.floatvalve.jackson.internal.rules;

import io.floatvalve.MessagingException;
import io.floatvalve.internal.codec.RuleViolation;
import java.util.Locale;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Recognises the classes that Jackson would write or read without their data. */
public final class ClassRules {
  private ClassRules() {}

  /**
   * Returns whether a serializer or deserializer is Jackson's choice. One of the application comes
   * before all rules, even if Jackson has the class, as for {@code toString} or a converter.
   */
  public static boolean isStandard(Object code) {
    String name = code.getClass().getName();
    return name.matches("(tools|com\\.fasterxml)\\.jackson\\..*")
        && !name.matches(".*\\.(ToStringSerializer|Std(Delegating|Converting)Serializer)");
  }

  /** Returns false for a class that only marks an event, or tells Jackson to ignore each field. */
  public static boolean hasData(Stream<String> fields, Stream<String> ignoredMembers) {
    Set<String> ignored = ignoredMembers.map(ClassRules::withoutPrefix).collect(Collectors.toSet());
    return fields.anyMatch(each -> !ignored.contains(withoutPrefix(each)));
  }

  private static String withoutPrefix(String name) {
    return name.replaceFirst("^(get|set|is)(?=[A-Z])", "").toLowerCase(Locale.ROOT);
  }

  public static String withoutGetters(Class<?> type) {
    return type.getName()
        + " would be written without its fields. Make it a record, or add getters or @JsonProperty";
  }

  /** The proxy of a lazy entity has a getter for its loader, which has none of its data. */
  public static boolean isLoaderOfEntity(Class<?> type) {
    return type.getName().startsWith("org.hibernate.proxy.");
  }

  /** Its getters give only a part of the ID. Jackson reads its text with a constructor. */
  public static boolean isObjectId(Class<?> type) {
    return type.getName().equals("org.bson.types.ObjectId");
  }

  public static RuleViolation objectIdAsObject() {
    return new RuleViolation(
        "an ObjectId can be read only from its 24 digits, but the JSON has an object. Let the"
            + " publisher write it as a string, or add @JsonIgnore if you do not need it");
  }

  /** Only Jackson's module knows the names and default values in a constructor of Kotlin. */
  public static void throwIfKotlin(Class<?> createdWithoutModule, String groupOfJackson) {
    if (isKotlin(createdWithoutModule)) {
      throw new MessagingException(
          ("%s is a Kotlin class. Add the dependency %s.module:jackson-module-kotlin, and register"
                  + " the module if you create the mapper yourself")
              .formatted(createdWithoutModule.getName(), groupOfJackson),
          null);
    }
  }

  public static boolean isKotlin(Class<?> type) {
    return Stream.of(type.getDeclaredAnnotations())
        .anyMatch(each -> each.annotationType().getName().equals("kotlin.Metadata"));
  }
}
