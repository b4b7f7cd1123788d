package io.floatvalve.internal.memory;

/** A part of a number of bytes. It divides first, so that no heap is too large for it. */
record Fraction(int numerator, int denominator) {
  long of(long bytes) {
    return bytes / denominator * numerator;
  }
}
