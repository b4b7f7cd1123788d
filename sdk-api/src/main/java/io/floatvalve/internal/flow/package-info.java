/** Calculates the window of a publisher and the prefetch of a consumer. */
@NullMarked
package io.floatvalve.internal.flow;

import org.jspecify.annotations.NullMarked;
