/** Opens, replaces, suspends and closes the channel. */
@NullMarked
package io.floatvalve.internal.consume.lifecycle;

import org.jspecify.annotations.NullMarked;
