/** Load tests. One looks for lost messages while the broker fails. The other measures latencies. */
@org.jspecify.annotations.NullMarked
package io.floatvalve.load;
