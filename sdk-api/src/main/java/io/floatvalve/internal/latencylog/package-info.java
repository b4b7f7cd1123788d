/** Writes latencies to interval logs of HdrHistogram. */
@NullMarked
package io.floatvalve.internal.latencylog;

import org.jspecify.annotations.NullMarked;
