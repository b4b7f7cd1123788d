/** Reads statistics from the admin API, and creates and moves subscriptions. */
@NullMarked
package io.floatvalve.pulsar.internal.admin;

import org.jspecify.annotations.NullMarked;
