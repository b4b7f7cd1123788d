/** What a framework with its own transactions needs of an outbox. */
@NullMarked
package io.floatvalve.jdbc.internal.framework;

import org.jspecify.annotations.NullMarked;
