/** Measures publishing loops under a quota of the broker that they know nothing about. */
@org.jspecify.annotations.NullMarked
package io.floatvalve.benchmarks.quota;
