/** Reads, replays and deletes the dead letters of a subscription. */
@NullMarked
package io.floatvalve.pulsar.internal.deadletter;

import org.jspecify.annotations.NullMarked;
