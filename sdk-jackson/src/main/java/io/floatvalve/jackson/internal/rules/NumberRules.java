package io.floatvalve.jackson.internal.rules;

import io.floatvalve.internal.codec.RuleViolation;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/** Prevents Jackson from truncating a number, or inventing one that is missing. */
public final class NumberRules {
  public static final Set<Class<?>> INTEGERS =
      Set.of(
          byte.class,
          short.class,
          int.class,
          long.class,
          Byte.class,
          Short.class,
          Integer.class,
          Long.class,
          BigInteger.class,
          AtomicInteger.class,
          AtomicLong.class,
          OptionalInt.class,
          OptionalLong.class,
          byte[].class,
          short[].class,
          int[].class,
          long[].class);

  private NumberRules() {}

  /** Throws for 2.9, which Jackson would truncate. Its own setting would also throw for 2.0. */
  public static void requireInteger(BigDecimal number) {
    if (number.stripTrailingZeros().scale() > 0) {
      throw new RuleViolation(
          "the number has a fraction. Declare the field as BigDecimal or double");
    }
  }

  public static RuleViolation missingPrimitive() {
    return new RuleViolation(
        "the field is missing. Check its name or, if it is optional, give it a type that allows"
            + " null, such as Integer or Boolean");
  }
}
