/** Combines the metrics of several publishers or consumers. */
@NullMarked
package io.floatvalve.internal.metrics;

import org.jspecify.annotations.NullMarked;
