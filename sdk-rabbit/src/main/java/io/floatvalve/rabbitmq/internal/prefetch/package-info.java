/**
 * Controls how many messages a channel holds: its consumers, their prefetch and their
 * acknowledgements.
 */
@NullMarked
package io.floatvalve.rabbitmq.internal.prefetch;

import org.jspecify.annotations.NullMarked;
