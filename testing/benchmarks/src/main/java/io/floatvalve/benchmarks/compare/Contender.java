package io.floatvalve.benchmarks.compare;

/** What a service runs on. */
enum Contender {
  RELEASE,
  THIS_CODE,
  PLAIN_CLIENT
}
