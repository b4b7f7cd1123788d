/** The program behind {@code ./demo}. */
@NullMarked
package io.floatvalve.demo;

import org.jspecify.annotations.NullMarked;
