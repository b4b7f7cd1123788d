/** The scenarios that watch a healthy service for a long time. */
@org.jspecify.annotations.NullMarked
package io.floatvalve.faults.soak;
