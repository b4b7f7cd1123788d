/**
 * Consumes one subscription: joins its partitions, its retries and its dead letters in the link
 * that the consumer engine uses.
 */
@NullMarked
package io.floatvalve.pulsar.internal.consume;

import org.jspecify.annotations.NullMarked;
