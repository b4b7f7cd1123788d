package io.floatvalve.internal.base;

import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.PublishOutcome.Reason;
import java.util.Locale;

/**
 * Writes the kind and the reason of an outcome in words, such as "not sent" and "no connection".
 */
public final class OutcomeText {
  private OutcomeText() {}

  public static String of(Kind kind) {
    return kind == Kind.UNKNOWN ? "outcome unknown" : words(kind);
  }

  public static String of(Reason reason) {
    return switch (reason) {
      case QUEUE_FULL -> "send queue full"; // not a queue of the broker
      case CLOSED -> "publisher closed";
      default -> words(reason);
    };
  }

  private static String words(Enum<?> constant) {
    return constant.name().toLowerCase(Locale.ROOT).replace('_', ' ');
  }
}
