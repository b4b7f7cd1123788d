/** The threads of all publishers, which send messages and complete their futures. */
@NullMarked
package io.floatvalve.internal.publish.threads;

import org.jspecify.annotations.NullMarked;
