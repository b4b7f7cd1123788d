/** A load test that looks for lost messages in many short episodes with random broker set-ups. */
@org.jspecify.annotations.NullMarked
package io.floatvalve.load.setups;
