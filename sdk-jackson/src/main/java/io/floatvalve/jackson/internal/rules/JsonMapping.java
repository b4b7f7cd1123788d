package io.floatvalve.jackson.internal.rules;

import org.jspecify.annotations.Nullable;

/** Converts the values of one declared type to JSON and back, with one version of Jackson. */
public interface JsonMapping {
  /** Returns the value as JSON in UTF-8. */
  byte[] write(Object value);

  /** Throws the exception that {@code JsonError} creates if the JSON cannot be read. */
  @Nullable Object read(byte[] json);

  /** Returns whether the mapper knows no other way to create the type than by its constructor. */
  boolean callsConstructor();

  /** Returns the mapping of a subclass, with the type arguments of the declared type. */
  JsonMapping forSubclass(Class<?> subclass);
}
