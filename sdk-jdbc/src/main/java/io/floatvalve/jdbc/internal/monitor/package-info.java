/** Joins the outbox to the health, the metrics and the life of its {@code Messaging}. */
@NullMarked
package io.floatvalve.jdbc.internal.monitor;

import org.jspecify.annotations.NullMarked;
