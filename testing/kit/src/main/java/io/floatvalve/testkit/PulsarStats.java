package io.floatvalve.testkit;

import io.floatvalve.internal.admin.Json;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * An answer of a Pulsar broker's admin API.
 *
 * <p>A path contains the names of nested fields, the outermost first, and the indexes of list
 * elements: {@code number("subscriptions", "billing", "consumers", "0", "availablePermits")}.
 * Immutable. If a field is missing or has another type, the exception contains the whole answer.
 */
public final class PulsarStats {
  private final String json;
  private final Json tree;

  PulsarStats(String json) {
    this.json = json;
    this.tree = Json.parse(json);
  }

  /** Returns the answer as the broker sent it. */
  public String json() {
    return json;
  }

  /** Returns whether the field exists and is not null. */
  public boolean has(String... path) {
    return find(path).exists();
  }

  /**
   * Returns the number in this field. Drops digits after the decimal point.
   *
   * @throws IllegalStateException if the field is missing or not a number
   */
  public long number(String... path) {
    return as(Number.class, path).longValue();
  }

  /**
   * Returns the number in this field, with its digits after the decimal point.
   *
   * @throws IllegalStateException if the field is missing or not a number
   */
  public double fraction(String... path) {
    return as(Number.class, path).doubleValue();
  }

  /**
   * Returns the boolean in this field.
   *
   * @throws IllegalStateException if the field is missing or not a boolean
   */
  public boolean flag(String... path) {
    return as(Boolean.class, path);
  }

  /**
   * Returns the text in this field.
   *
   * @throws IllegalStateException if the field is missing or not a string
   */
  public String text(String... path) {
    return as(String.class, path);
  }

  /**
   * Returns the names of all fields of the object at this path.
   *
   * @throws IllegalStateException if there is no object
   */
  public Set<String> names(String... path) {
    Map<?, ?> fields = as(Map.class, path);
    return fields.keySet().stream().map(String::valueOf).collect(Collectors.toUnmodifiableSet());
  }

  /**
   * Returns how many elements a list has.
   *
   * @throws IllegalStateException if the field is missing or not a list
   */
  public int size(String... path) {
    return as(List.class, path).size();
  }

  @Override
  public String toString() {
    return json;
  }

  private <T> T as(Class<T> type, String... path) {
    return find(path)
        .as(type)
        .orElseThrow(
            () ->
                new IllegalStateException(
                    "no %s at %s in %s"
                        .formatted(type.getSimpleName(), String.join("/", path), json)));
  }

  private Json find(String... path) {
    Json at = tree;
    for (String step : path) {
      List<Json> elements = at.elements();
      int index = step.matches("\\d{1,9}") ? Integer.parseInt(step) : Integer.MAX_VALUE;
      at = index < elements.size() ? elements.get(index) : at.at(step);
    }
    return at;
  }
}
