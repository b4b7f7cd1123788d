/**
 * Configures Pulsar's client, checks its connections, and classifies its exceptions. Also has the
 * rules for addresses and topic names.
 */
@NullMarked
package io.floatvalve.pulsar.internal.client;

import org.jspecify.annotations.NullMarked;
