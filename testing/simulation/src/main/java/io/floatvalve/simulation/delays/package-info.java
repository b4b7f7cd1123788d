/** The Java agent that delays Floatvalve's threads at random, for tests that run in real time. */
@NullMarked
package io.floatvalve.simulation.delays;

import org.jspecify.annotations.NullMarked;
