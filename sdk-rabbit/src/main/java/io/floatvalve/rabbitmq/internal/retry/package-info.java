/** Creates the queues for failed messages, and keeps each retry until its next attempt. */
@NullMarked
package io.floatvalve.rabbitmq.internal.retry;

import org.jspecify.annotations.NullMarked;
