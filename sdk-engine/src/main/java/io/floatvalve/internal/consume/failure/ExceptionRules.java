package io.floatvalve.internal.consume.failure;

import io.floatvalve.internal.base.RedactedException;
import io.floatvalve.internal.util.Causes;
import java.time.Duration;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The predicates of {@code backOffOn(...)} and {@code noRetryOn(...)}, which change what happens
 * after a handler has thrown. Normally the message is retried. If the exception or one of its
 * causes matches {@code backOffOn(...)}, the consumer backs off. If it matches {@code
 * noRetryOn(...)}, the message is dead-lettered or discarded at once. If both match, {@code
 * backOffOn} wins.
 *
 * <p>The predicates are code of the application, so the caller must not hold the consumer's lock.
 *
 * @param maxOutage how long the outage failures of a message use no attempts; null if the consumer
 *     has no last attempt
 */
public record ExceptionRules(
    List<Predicate<Throwable>> backOff,
    @Nullable Duration maxOutage,
    List<Predicate<Throwable>> noRetry) {
  /** A longer chain of causes is taken for a cycle. */
  private static final int MAX_CAUSES = 100;

  /**
   * If both rules match, backing off wins, because it does not dead-letter or discard the message.
   */
  public FailureDecision apply(FailureDecision decision) {
    Throwable cause = decision.cause();
    if (backsOff(cause)) {
      return decision.as(FailureDecision.Kind.BACK_OFF);
    }
    return matches(noRetry, cause) ? decision.as(FailureDecision.Kind.GIVE_UP) : decision;
  }

  public boolean backsOff(@Nullable Throwable failure) {
    return matches(backOff, failure);
  }

  public static boolean matches(List<Predicate<Throwable>> rules, @Nullable Throwable failure) {
    boolean found = false;
    int depth = 0;
    try {
      for (Throwable each = failure; each != null && !rules.isEmpty(); each = Causes.of(each)) {
        if (++depth > MAX_CAUSES) {
          return false;
        }
        each = RedactedException.originalOf(each);
        for (Predicate<Throwable> rule : rules) {
          found = found || rule.test(each);
        }
      }
      return found;
    } catch (Throwable e) { // the code of the application can throw anything
      return false;
    }
  }
}
