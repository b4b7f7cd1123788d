/** Polls the channel, and decides which message starts next. */
@NullMarked
package io.floatvalve.internal.consume.receive;

import org.jspecify.annotations.NullMarked;
