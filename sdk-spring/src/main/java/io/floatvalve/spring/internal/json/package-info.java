/** Compares the JSON of Spring's converters with that of the application's mapper. */
@NullMarked
package io.floatvalve.spring.internal.json;

import org.jspecify.annotations.NullMarked;
