/** Holds the lock, the settings, the channel and the messages. */
@NullMarked
package io.floatvalve.internal.consume.state;

import org.jspecify.annotations.NullMarked;
