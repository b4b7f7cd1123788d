/**
 * Tells Spring's ahead-of-time processing what the starter reaches by reflection, so that a native
 * image keeps it. Whoever adds reflection to the starter must add its hint here.
 */
@NullMarked
package io.floatvalve.spring.internal.hints;

import org.jspecify.annotations.NullMarked;
