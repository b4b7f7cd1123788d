/**
 * Controls the receive queue of Pulsar's client, and thus the permits that the broker gets. Only
 * this package uses internal classes of the client.
 */
@NullMarked
package io.floatvalve.pulsar.internal.permits;

import org.jspecify.annotations.NullMarked;
