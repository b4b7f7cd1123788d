/**
 * Converts messages, properties, ids and schemas between Floatvalve and Pulsar's client. It defines
 * the format of stored messages.
 */
@NullMarked
package io.floatvalve.pulsar.internal.message;

import org.jspecify.annotations.NullMarked;
