/** Decides how much of the heap the messages of each publisher and consumer may take. */
@NullMarked
package io.floatvalve.internal.memory;

import org.jspecify.annotations.NullMarked;
