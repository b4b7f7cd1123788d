/** What is known about the failure of a message. {@code settle} decides what becomes of it. */
@NullMarked
package io.floatvalve.internal.consume.failure;

import org.jspecify.annotations.NullMarked;
