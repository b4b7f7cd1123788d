/** Measures what many publishers and consumers cost at their start, and while nothing happens. */
@org.jspecify.annotations.NullMarked
package io.floatvalve.benchmarks.idle;
