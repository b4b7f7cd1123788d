/**
 * The algorithms of flow control: how many messages a publisher may leave unconfirmed, how many a
 * consumer prefetches, and how many handlers run in an outage. They get the time and all
 * measurements as arguments, and use no clocks, threads or locks.
 */
@NullMarked
package io.floatvalve.internal.flow;

import org.jspecify.annotations.NullMarked;
