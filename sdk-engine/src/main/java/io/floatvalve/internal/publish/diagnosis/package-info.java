/** Reads the state of a publisher for its health, its metrics and {@code explain()}. */
@NullMarked
package io.floatvalve.internal.publish.diagnosis;

import org.jspecify.annotations.NullMarked;
