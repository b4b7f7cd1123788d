/** Declares and restores queues, exchanges and bindings, and asks the broker about queues. */
@NullMarked
package io.floatvalve.rabbitmq.internal.topology;

import org.jspecify.annotations.NullMarked;
