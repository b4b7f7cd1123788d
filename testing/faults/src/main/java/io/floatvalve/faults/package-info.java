/** The command that tests the guarantees of Floatvalve on real brokers. */
@org.jspecify.annotations.NullMarked
package io.floatvalve.faults;
