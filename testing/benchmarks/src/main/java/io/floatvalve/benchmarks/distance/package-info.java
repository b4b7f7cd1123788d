/** Measures whether a consumer keeps its handlers busy when the broker is far away. */
@org.jspecify.annotations.NullMarked
package io.floatvalve.benchmarks.distance;
