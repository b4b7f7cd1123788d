/** What RabbitMQ's requests and replies need of the engine. */
@NullMarked
package io.floatvalve.internal.spi.request;

import org.jspecify.annotations.NullMarked;
