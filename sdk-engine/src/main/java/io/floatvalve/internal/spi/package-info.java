/**
 * The interfaces between the engine and the adapters for RabbitMQ and Pulsar, and the values that
 * they exchange.
 */
@NullMarked
package io.floatvalve.internal.spi;

import org.jspecify.annotations.NullMarked;
