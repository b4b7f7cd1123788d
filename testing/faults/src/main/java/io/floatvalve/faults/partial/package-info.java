/** The scenarios in which one node or topic fails, and the others must continue. */
@org.jspecify.annotations.NullMarked
package io.floatvalve.faults.partial;
