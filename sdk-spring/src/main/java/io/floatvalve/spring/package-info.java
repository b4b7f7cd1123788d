/**
 * Configures Floatvalve in applications with Spring Boot. {@link
 * io.floatvalve.spring.FloatvalveListener} marks handlers.
 */
@NullMarked
package io.floatvalve.spring;

import org.jspecify.annotations.NullMarked;
