/** Records the latency logs of a service in which a known incident is caused. */
@NullMarked
package io.floatvalve.benchmarks.incidents;

import org.jspecify.annotations.NullMarked;
