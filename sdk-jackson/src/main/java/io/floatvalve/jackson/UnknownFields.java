package io.floatvalve.jackson;

import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonParser;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.deser.DeserializationProblemHandler;

/** Collects the fields of one payload that its classes do not have. */
final class UnknownFields extends DeserializationProblemHandler {
  private static final int MAX_NAMES = 1_000;

  private final Map<ValueDeserializer<?>, Set<String>> names = new HashMap<>();

  @Override
  public boolean handleUnknownProperty(
      DeserializationContext context,
      JsonParser parser,
      ValueDeserializer<?> owner,
      Object bean,
      String name) {
    Set<String> ofOwner = names.computeIfAbsent(owner, key -> new HashSet<>());
    if (ofOwner.size() < MAX_NAMES) {
      ofOwner.add(name);
    }
    return false;
  }

  void forEach(BiConsumer<ValueDeserializer<?>, Set<String>> action) {
    names.forEach(action);
  }

  boolean isEmpty() {
    return names.isEmpty();
  }

  /** Returns the unknown fields of a type. A class without fields is meant to ignore all. */
  Set<String> of(Class<?> type) {
    Set<String> found = new HashSet<>();
    names.forEach(
        (owner, unknown) -> {
          if (!fieldsOf(owner).isEmpty() && type.equals(owner.handledType())) {
            found.addAll(unknown);
          }
        });
    return found;
  }

  /** Returns the fields that a class has in another case, unless its own fields differ by case. */
  Set<String> inAnotherCase() {
    Set<String> found = new TreeSet<>(String.CASE_INSENSITIVE_ORDER);
    for (var each : names.entrySet()) {
      Set<String> known = new TreeSet<>(String.CASE_INSENSITIVE_ORDER);
      for (Object field : fieldsOf(each.getKey())) {
        if (!known.add(field.toString())) {
          return Set.of();
        }
      }
      each.getValue().stream().filter(known::contains).forEach(found::add);
    }
    return found;
  }

  static Collection<Object> fieldsOf(@Nullable ValueDeserializer<?> owner) {
    Collection<Object> fields = owner == null ? null : owner.getKnownPropertyNames();
    return fields == null ? List.of() : fields;
  }
}
