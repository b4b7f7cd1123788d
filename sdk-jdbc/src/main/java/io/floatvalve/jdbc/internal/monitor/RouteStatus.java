package io.floatvalve.jdbc.internal.monitor;

import io.floatvalve.jdbc.internal.table.Backlog;

/**
 * A route with rows, at the latest reading.
 *
 * @param leased whether some instance relays it
 * @param unmoved whether the same row was next at the reading before
 */
record RouteStatus(Backlog backlog, boolean ofThisBroker, boolean leased, boolean unmoved) {}
