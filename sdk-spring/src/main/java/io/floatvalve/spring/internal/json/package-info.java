/**
 * Connects the rules for JSON to Jackson 2. The classes correspond to those of the same name in
 * {@code io.floatvalve.jackson}, which use Jackson 3.
 */
@NullMarked
package io.floatvalve.spring.internal.json;

import org.jspecify.annotations.NullMarked;
