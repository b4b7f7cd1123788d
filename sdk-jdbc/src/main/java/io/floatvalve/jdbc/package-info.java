/**
 * An outbox and an inbox in the application's database. Start with {@link
 * io.floatvalve.jdbc.Outbox}.
 */
@NullMarked
package io.floatvalve.jdbc;

import org.jspecify.annotations.NullMarked;
