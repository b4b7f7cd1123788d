package io.floatvalve.testkit.contract;

/** The orders that a consumer can promise, for tests that apply to each. */
enum Ordering {
  NONE,
  BY_KEY,
  TOTAL
}
