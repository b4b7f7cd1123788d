/**
 * Applies the rules to a mapper of Jackson 2, as {@code io.floatvalve.jackson} does for Jackson 3.
 */
@NullMarked
package io.floatvalve.jackson.internal.jackson2;

import org.jspecify.annotations.NullMarked;
