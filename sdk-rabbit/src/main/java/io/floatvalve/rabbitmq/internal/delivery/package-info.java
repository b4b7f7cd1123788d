/** Receives the messages of a channel, and sends their acknowledgements. */
@NullMarked
package io.floatvalve.rabbitmq.internal.delivery;

import org.jspecify.annotations.NullMarked;
