/** Creates events, and escapes text for the log. */
@NullMarked
package io.floatvalve.internal.event;

import org.jspecify.annotations.NullMarked;
