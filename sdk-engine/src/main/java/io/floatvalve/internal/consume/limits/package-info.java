/** Decides how many messages are prefetched, and how many calls may run. */
@NullMarked
package io.floatvalve.internal.consume.limits;

import org.jspecify.annotations.NullMarked;
