/** The scenarios with random policies, permissions and consumers. */
@org.jspecify.annotations.NullMarked
package io.floatvalve.faults.setups;
