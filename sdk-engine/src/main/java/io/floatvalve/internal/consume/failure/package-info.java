/** What is known about the failure of a message. */
@NullMarked
package io.floatvalve.internal.consume.failure;

import org.jspecify.annotations.NullMarked;
