/** What an outbox needs from an adapter. */
@NullMarked
package io.floatvalve.internal.outbox;

import org.jspecify.annotations.NullMarked;
