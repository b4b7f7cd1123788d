/** Puts the outbox together, and diagnoses it. Applications must not use this package. */
@NullMarked
package io.floatvalve.jdbc.internal;

import org.jspecify.annotations.NullMarked;
