/** Reads, replays and deletes the messages of a dead-letter queue. */
@NullMarked
package io.floatvalve.rabbitmq.internal.deadletter;

import org.jspecify.annotations.NullMarked;
