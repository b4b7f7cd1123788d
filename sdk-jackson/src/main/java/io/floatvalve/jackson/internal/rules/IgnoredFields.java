package io.floatvalve.jackson.internal.rules;

import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * Finds the fields of one class that an ignored name means. Jackson does not connect the Java field
 * {@code isAdmin} with its accessors, which it calls "admin", so a class may ignore either name.
 * Any other name means no field: a class that ignores "_id" still wants its {@code id}.
 */
public final class IgnoredFields {
  private final List<String> javaFields;
  private final Map<String, String> javaFieldByName = new HashMap<>();
  private final Set<String> withoutSetter = new HashSet<>();

  /** The argument has the names of all Java fields, including inherited ones. */
  public IgnoredFields(List<String> javaFields) {
    this.javaFields = javaFields;
  }

  /** Adds a field whose {@code derived} name, before any naming strategy, comes from accessors. */
  public void addDerived(String name, String derived) {
    if (!javaFields.contains(derived)) {
      javaFields.stream()
          .filter(each -> each.equalsIgnoreCase(derived) || each.equalsIgnoreCase("is" + derived))
          .findFirst()
          .ifPresent(each -> javaFieldByName.put(name, each));
    }
  }

  /** Adds a field that Jackson can set only because of {@link Getters#fieldWithoutSetter}. */
  public void addWithoutSetter(String name) {
    withoutSetter.add(name);
  }

  /** Returns whether Jackson would set this Java field under another name. */
  public boolean hasOtherName(String javaField) {
    return javaFieldByName.containsValue(javaField);
  }

  boolean isAmong(Set<String> ignored, String name) {
    String javaField = javaFieldByName.getOrDefault(name, name);
    return ignored.contains(name)
        || ignored.contains(javaField)
        || nameOfGetterAmong(ignored, name).isPresent();
  }

  /** Returns the ignored name that Jackson alone would give to a field without a setter. */
  Optional<String> nameOfGetterAmong(Set<String> ignored, String name) {
    return withoutSetter.contains(name)
        ? ignored.stream().filter(each -> Spellings.areAlike(each, name)).findFirst()
        : Optional.empty();
  }
}
