package io.floatvalve.jackson.internal.rules;

import java.math.BigDecimal;
import java.math.MathContext;
import java.util.stream.DoubleStream;

/** Decides whether a number without a declared type fits into a double. */
public final class Decimals {
  /** A double keeps each number with 15 digits and a point. */
  private static final int SAFE_LENGTH = 16;

  /** No program needs more digits to write a double. */
  private static final int MOST_DIGITS = 17;

  /** The powers of ten that a double holds exactly. */
  private static final double[] POWERS =
      DoubleStream.iterate(1, each -> each * 10).limit(23).toArray();

  private Decimals() {}

  /**
   * Returns whether the nearest double differs from the number in this text. It does not if the
   * text is that double as some program writes it, such as C's 0.10000000000000001 for 0.1.
   */
  public static boolean wouldRound(char[] text, int offset, int length, double nearest) {
    if (length <= SAFE_LENGTH || hasTheDigitsOf(text, offset, length, nearest)) {
      return false;
    } else if (Double.isInfinite(nearest)) {
      return true;
    }
    BigDecimal exact = new BigDecimal(text, offset, length).stripTrailingZeros();
    return BigDecimal.valueOf(nearest).compareTo(exact) != 0
        && (exact.precision() > MOST_DIGITS
            || new BigDecimal(nearest, new MathContext(exact.precision())).compareTo(exact) != 0);
  }

  /**
   * Answers the common case ten times as fast as {@code BigDecimal}. For 1.25, it checks that the
   * double times 100 rounds to 125. The fused multiplication gives what the product has lost.
   */
  private static boolean hasTheDigitsOf(char[] text, int offset, int length, double nearest) {
    long digits = 0;
    int scale = 0;
    for (int i = offset; i < offset + length; i++) {
      char each = text[i];
      if (each == '.') {
        scale = offset + length - i - 1;
      } else if (each > '9' || digits >= (long) POWERS[MOST_DIGITS - 1]) {
        return false; // it has an exponent, or too many digits
      } else if (each != '-') {
        digits = digits * 10 + (each - '0');
      }
    }
    if (scale >= POWERS.length) {
      return false;
    }
    double product = Math.abs(nearest) * POWERS[scale];
    double lost = Math.fma(Math.abs(nearest), POWERS[scale], -product);
    long whole = (long) product;
    return Math.abs((double) (whole - digits) + (product - (double) whole) + lost) < 0.5;
  }
}
