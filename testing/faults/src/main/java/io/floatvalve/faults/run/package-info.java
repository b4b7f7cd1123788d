/** The loop that runs episodes, and what scenarios need to take part in it. */
@org.jspecify.annotations.NullMarked
package io.floatvalve.faults.run;
