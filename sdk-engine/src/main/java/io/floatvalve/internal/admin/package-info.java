/** Reads the HTTP APIs with which brokers are administered. */
@NullMarked
package io.floatvalve.internal.admin;

import org.jspecify.annotations.NullMarked;
