/** What both the public types and the engine need. */
@NullMarked
package io.floatvalve.internal.base;

import org.jspecify.annotations.NullMarked;
