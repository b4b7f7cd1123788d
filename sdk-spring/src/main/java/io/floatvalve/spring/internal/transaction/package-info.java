/** Connects publishers to Spring's transactions. It needs optional libraries. */
@NullMarked
package io.floatvalve.spring.internal.transaction;

import org.jspecify.annotations.NullMarked;
