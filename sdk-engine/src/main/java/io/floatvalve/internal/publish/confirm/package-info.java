/** Matches the broker's confirms to their messages, and decides the outcome of each. */
@NullMarked
package io.floatvalve.internal.publish.confirm;

import org.jspecify.annotations.NullMarked;
