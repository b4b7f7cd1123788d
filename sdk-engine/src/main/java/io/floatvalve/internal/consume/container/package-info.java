/**
 * What the engine does differently for a switched {@code @RabbitListener}, whose handler is
 * Spring's listener container. Only the classes that put a consumer together know this package. The
 * differences on RabbitMQ are in that adapter's {@code ConsumerKind}.
 */
@NullMarked
package io.floatvalve.internal.consume.container;

import org.jspecify.annotations.NullMarked;
