/** Opens the channels of a consumer, and joins its source, its retries and its dead letters. */
@NullMarked
package io.floatvalve.rabbitmq.internal.consume;

import org.jspecify.annotations.NullMarked;
