/**
 * All that differs for a switched {@code @RabbitListener}, whose handler is Spring's listener
 * container. Only the builder and {@code ConsumerEngine} know this package.
 */
@NullMarked
package io.floatvalve.internal.consume.container;

import org.jspecify.annotations.NullMarked;
