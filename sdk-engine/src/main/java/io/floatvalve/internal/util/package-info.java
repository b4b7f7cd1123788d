/** Utilities that the engine and the adapters share. */
@NullMarked
package io.floatvalve.internal.util;

import org.jspecify.annotations.NullMarked;
