/** What builders need: which settings were chosen, and how long a start may wait. */
@NullMarked
package io.floatvalve.internal.spi.start;

import org.jspecify.annotations.NullMarked;
