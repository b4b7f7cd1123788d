/** The transactions in which messages are stored and handled. */
@NullMarked
package io.floatvalve.jdbc.internal.transaction;

import org.jspecify.annotations.NullMarked;
