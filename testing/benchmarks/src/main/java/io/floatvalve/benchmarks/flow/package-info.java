/** Compares the adaptive prefetch with fixed values, on many kinds of work and sources. */
@org.jspecify.annotations.NullMarked
package io.floatvalve.benchmarks.flow;
