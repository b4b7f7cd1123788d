/** The client libraries that the benchmarks compare, each behind the same interface. */
@org.jspecify.annotations.NullMarked
package io.floatvalve.benchmarks.library;
