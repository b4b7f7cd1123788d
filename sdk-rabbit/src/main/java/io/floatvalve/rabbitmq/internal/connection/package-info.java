/** Connects to the broker: addresses, credentials, sockets, threads and errors. */
@NullMarked
package io.floatvalve.rabbitmq.internal.connection;

import org.jspecify.annotations.NullMarked;
