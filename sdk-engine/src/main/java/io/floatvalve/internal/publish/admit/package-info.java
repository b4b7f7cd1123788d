/** Lets a message into the send queue, and makes its caller wait for space. */
@NullMarked
package io.floatvalve.internal.publish.admit;

import org.jspecify.annotations.NullMarked;
