/** What the parts of one publisher share: its lock, its channels and its counters. */
@NullMarked
package io.floatvalve.internal.publish.state;

import org.jspecify.annotations.NullMarked;
