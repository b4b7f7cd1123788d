/** Records what happens to messages and channels. */
@NullMarked
package io.floatvalve.internal.consume.statistics;

import org.jspecify.annotations.NullMarked;
