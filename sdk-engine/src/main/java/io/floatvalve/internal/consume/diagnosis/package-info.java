/** Reads the other parts, for metrics, {@code health()} and {@code explain()}. */
@NullMarked
package io.floatvalve.internal.consume.diagnosis;

import org.jspecify.annotations.NullMarked;
