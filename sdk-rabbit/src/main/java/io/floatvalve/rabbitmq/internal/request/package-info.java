/** Receives the replies to requests, and sends replies to exchanges. */
@NullMarked
package io.floatvalve.rabbitmq.internal.request;

import org.jspecify.annotations.NullMarked;
