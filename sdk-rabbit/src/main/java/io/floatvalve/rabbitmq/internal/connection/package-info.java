/** Connects to the broker: credentials, sockets, channels, threads and errors. */
@NullMarked
package io.floatvalve.rabbitmq.internal.connection;

import org.jspecify.annotations.NullMarked;
