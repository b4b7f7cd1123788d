package io.floatvalve.internal.base;

import org.jspecify.annotations.Nullable;

/**
 * Stands in for an exception of a library whose text can quote a message. It has the stack trace of
 * the original, which is not its cause, so that no logger prints it.
 */
public final class RedactedException extends IllegalArgumentException {
  private static final long serialVersionUID = 1;

  private final transient @Nullable Throwable original; // null after deserialization

  /** The text must have no data of a message. A cause must come from the application's own code. */
  public RedactedException(String text, @Nullable Throwable cause, Throwable original) {
    super(text, cause);
    this.original = original;
    setStackTrace(original.getStackTrace());
  }

  /** Returns the exception that the application's rules, such as {@code noRetryOn}, must see. */
  public static Throwable originalOf(Throwable failure) {
    return failure instanceof RedactedException redacted && redacted.original != null
        ? redacted.original
        : failure;
  }
}
