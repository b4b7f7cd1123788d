/** Runs ordinary services on a release and on this code, and compares what they cost. */
@org.jspecify.annotations.NullMarked
package io.floatvalve.benchmarks.compare;
