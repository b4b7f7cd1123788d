package io.floatvalve.spring.internal.connection;

import io.floatvalve.MessagingException;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.core.env.Environment;

/**
 * Reads {@code floatvalve.uri}. A placeholder without a value is an error only when the address is
 * needed, which it is not in a test with a broker in memory or in a container.
 */
public final class UriProperty {
  private static final String NAME = "floatvalve.uri";

  private UriProperty() {}

  /** Returns null if the property is missing, or has a placeholder without a value. */
  static @Nullable String resolved(Environment environment) {
    try {
      return environment.getProperty(NAME);
    } catch (IllegalArgumentException e) { // its message has the address, with the password
      return null;
    }
  }

  /** Throws if the property has a placeholder without a value. */
  public static void requireResolved(Environment environment) {
    String text = Binder.get(environment).bind(NAME, String.class).orElseGet(() -> "");
    if (text.contains("${") && resolved(environment) == null) {
      throw new MessagingException(
          "The property %s has %s without a value. Set that environment variable or property."
              .formatted(
                  NAME,
                  text.matches("\\$\\{[\\w.-]+}")
                      ? "the placeholder " + text
                      : "a placeholder ${...}"),
          null);
    }
  }
}
