/**
 * Diagnoses publishers and consumers. The engines pass snapshots of their counters to the pure
 * rules in {@code rules}, which return findings with advice.
 */
@NullMarked
package io.floatvalve.internal.health;

import org.jspecify.annotations.NullMarked;
