/** Feeds spring-rabbit's listener container from Floatvalve's consumers. */
@NullMarked
package io.floatvalve.spring.internal.container;

import org.jspecify.annotations.NullMarked;
