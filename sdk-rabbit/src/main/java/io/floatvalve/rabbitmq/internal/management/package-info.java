/** Reads statistics and policies from the HTTP API of the broker. */
@NullMarked
package io.floatvalve.rabbitmq.internal.management;

import org.jspecify.annotations.NullMarked;
