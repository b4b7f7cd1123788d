/**
 * Receives and acknowledges the messages of a subscription, with one consumer of Pulsar's client
 * for each partition.
 */
@NullMarked
package io.floatvalve.pulsar.internal.partition;

import org.jspecify.annotations.NullMarked;
