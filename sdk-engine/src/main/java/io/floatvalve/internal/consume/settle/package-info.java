/** Acknowledges, retries or dead-letters a message. */
@NullMarked
package io.floatvalve.internal.consume.settle;

import org.jspecify.annotations.NullMarked;
