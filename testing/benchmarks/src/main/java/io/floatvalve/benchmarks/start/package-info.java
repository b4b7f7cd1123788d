/** Measures what a start, a reconnection, a short job and light traffic cost. */
@org.jspecify.annotations.NullMarked
package io.floatvalve.benchmarks.start;
