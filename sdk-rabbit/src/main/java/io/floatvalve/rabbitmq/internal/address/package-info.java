/** Reads the addresses of a broker from URIs, and resolves their names. */
@NullMarked
package io.floatvalve.rabbitmq.internal.address;

import org.jspecify.annotations.NullMarked;
