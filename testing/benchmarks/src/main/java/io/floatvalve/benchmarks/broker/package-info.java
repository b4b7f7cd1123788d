/** The private brokers of the benchmarks, with a queue or topic for each run. */
@org.jspecify.annotations.NullMarked
package io.floatvalve.benchmarks.broker;
