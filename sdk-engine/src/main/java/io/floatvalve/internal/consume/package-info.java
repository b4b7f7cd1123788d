/**
 * Receives messages, calls the application's handlers, and acknowledges, retries or dead-letters
 * the messages, in the same way for all brokers. A message passes through the packages {@code
 * receive}, {@code handle} and {@code settle}. {@code ConsumerEngine} connects the parts of all
 * packages.
 */
@NullMarked
package io.floatvalve.internal.consume;

import org.jspecify.annotations.NullMarked;
