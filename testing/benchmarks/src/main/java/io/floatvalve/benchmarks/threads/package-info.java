/** Measures many threads that wait for the broker, and an exit from a thread of the library. */
@org.jspecify.annotations.NullMarked
package io.floatvalve.benchmarks.threads;
