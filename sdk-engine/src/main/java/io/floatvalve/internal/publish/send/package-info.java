/** Sends the queued messages on a channel, and watches, replaces and closes that channel. */
@NullMarked
package io.floatvalve.internal.publish.send;

import org.jspecify.annotations.NullMarked;
