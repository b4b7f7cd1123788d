package io.floatvalve.internal.json;

import java.math.BigDecimal;
import java.math.BigInteger;
import java.math.MathContext;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Set;

/** Prevents the changes that Jackson would silently make to a number. */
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
          OptionalInt.class,
          OptionalLong.class,
          byte[].class,
          short[].class,
          int[].class,
          long[].class);

  /** A double keeps each number with this many digits. */
  private static final int SAFE_DIGITS = 15;

  /** No program needs more digits to write a double. */
  private static final int MOST_DIGITS = 17;

  private NumberRules() {}

  /** Throws for 2.9, which Jackson would truncate. Its own setting would also throw for 2.0. */
  public static void requireInteger(String number) {
    if (new BigDecimal(number).stripTrailingZeros().scale() > 0) {
      throw new RuleViolation(
          "the number has a fraction. Declare the field as BigDecimal or double");
    }
  }

  public static RuleViolation missingPrimitive() {
    return new RuleViolation(
        "the field is missing. Check its name or, if it is optional, give it a type that allows"
            + " null, such as Integer or Boolean");
  }

  /**
   * Returns whether a double would round this number. It does not if the number is a double as some
   * program writes it, such as C's 0.10000000000000001 for 0.1.
   */
  public static boolean needsDecimal(String number) {
    if (number.length() <= SAFE_DIGITS + 1) { // one of them is the point
      return false;
    }
    double nearest = Double.parseDouble(number);
    if (Double.toString(nearest).equals(number)) {
      return false;
    }
    BigDecimal exact = new BigDecimal(number).stripTrailingZeros();
    return exact.precision() > MOST_DIGITS
        || !Double.isFinite(nearest)
        || (BigDecimal.valueOf(nearest).compareTo(exact) != 0
            && new BigDecimal(nearest, new MathContext(exact.precision())).compareTo(exact) != 0);
  }
}
