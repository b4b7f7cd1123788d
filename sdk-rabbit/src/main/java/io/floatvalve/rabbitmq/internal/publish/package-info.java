/** Publishes messages and copies of failed messages, and receives their confirms. */
@NullMarked
package io.floatvalve.rabbitmq.internal.publish;

import org.jspecify.annotations.NullMarked;
