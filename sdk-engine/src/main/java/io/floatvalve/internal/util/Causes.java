package io.floatvalve.internal.util;

import io.floatvalve.MessagingException;
import io.floatvalve.internal.base.DisconnectSigns;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** Follows the causes of an exception, also those that are hidden from Spring's web servers. */
public final class Causes {
  private Causes() {}

  /** Returns the cause, even if a {@link MessagingException} lists it as suppressed. */
  public static @Nullable Throwable of(Throwable failure) {
    Throwable cause = failure.getCause();
    return cause == null && failure instanceof MessagingException
        ? Arrays.stream(failure.getSuppressed())
            .limit(1)
            .filter(DisconnectSigns::areIn)
            .findAny()
            .orElse(null)
        : cause;
  }
}
