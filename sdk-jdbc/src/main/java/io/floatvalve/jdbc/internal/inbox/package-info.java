/** Runs a handler once for each message, in a transaction. */
@NullMarked
package io.floatvalve.jdbc.internal.inbox;

import org.jspecify.annotations.NullMarked;
