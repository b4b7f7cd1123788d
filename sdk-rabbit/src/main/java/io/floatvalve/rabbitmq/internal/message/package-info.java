/** Converts messages to and from AMQP, and tracks which deliveries are settled. */
@NullMarked
package io.floatvalve.rabbitmq.internal.message;

import org.jspecify.annotations.NullMarked;
