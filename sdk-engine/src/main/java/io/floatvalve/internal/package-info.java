/** The engine, which is the same for all brokers. Applications must not use this package. */
@NullMarked
package io.floatvalve.internal;

import org.jspecify.annotations.NullMarked;
