/**
 * Publishes to one topic: chooses the partition, sends, and reports the confirms to the publisher
 * engine.
 */
@NullMarked
package io.floatvalve.pulsar.internal.publish;

import org.jspecify.annotations.NullMarked;
