/** The rules for JSON, without any type of Jackson. */
@NullMarked
package io.floatvalve.jackson.internal.rules;

import org.jspecify.annotations.NullMarked;
