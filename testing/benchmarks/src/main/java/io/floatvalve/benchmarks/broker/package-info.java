/** The private brokers of {@code flow} and {@code fleet}, with a queue or topic for each run. */
@org.jspecify.annotations.NullMarked
package io.floatvalve.benchmarks.broker;
