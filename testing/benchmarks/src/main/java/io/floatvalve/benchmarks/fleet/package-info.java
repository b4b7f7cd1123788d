/** Measures four instances that share a queue, while one of them is slow, paused or gone. */
@org.jspecify.annotations.NullMarked
package io.floatvalve.benchmarks.fleet;
