/**
 * Binds the properties {@code floatvalve.*}, applies those of consumers, publishers and the latency
 * log, and reports unknown ones.
 */
@NullMarked
package io.floatvalve.spring.internal.properties;

import org.jspecify.annotations.NullMarked;
