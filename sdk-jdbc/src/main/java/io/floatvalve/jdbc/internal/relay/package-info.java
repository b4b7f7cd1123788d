/** Moves committed rows to the broker. */
@NullMarked
package io.floatvalve.jdbc.internal.relay;

import org.jspecify.annotations.NullMarked;
