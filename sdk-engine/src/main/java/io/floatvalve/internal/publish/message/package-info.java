/** A message that has no outcome yet, and the queues in which it waits. */
@NullMarked
package io.floatvalve.internal.publish.message;

import org.jspecify.annotations.NullMarked;
