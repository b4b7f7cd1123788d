/** A service in a small container. */
@org.jspecify.annotations.NullMarked
package io.floatvalve.faults.heap;
