/** Decodes messages, and runs the application's handler. */
@NullMarked
package io.floatvalve.internal.consume.handle;

import org.jspecify.annotations.NullMarked;
