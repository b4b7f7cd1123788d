/** Consumes one queue on one channel: prefetch, acknowledgements and requeues. */
@NullMarked
package io.floatvalve.rabbitmq.internal.subscription;

import org.jspecify.annotations.NullMarked;
