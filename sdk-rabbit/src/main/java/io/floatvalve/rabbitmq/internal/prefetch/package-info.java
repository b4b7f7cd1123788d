/** Controls how many messages a channel holds, by replacing its consumers. */
@NullMarked
package io.floatvalve.rabbitmq.internal.prefetch;

import org.jspecify.annotations.NullMarked;
