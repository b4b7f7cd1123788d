/** Adds up latencies and findings over time. */
@NullMarked
package io.floatvalve.cli.internal.series;

import org.jspecify.annotations.NullMarked;
