/** Consumes one queue on one channel, and says why that has ended. */
@NullMarked
package io.floatvalve.rabbitmq.internal.subscription;

import org.jspecify.annotations.NullMarked;
