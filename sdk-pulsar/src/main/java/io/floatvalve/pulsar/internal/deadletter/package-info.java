/** Reads the dead letters of a subscription, and replays them to its retry topics. */
@NullMarked
package io.floatvalve.pulsar.internal.deadletter;

import org.jspecify.annotations.NullMarked;
