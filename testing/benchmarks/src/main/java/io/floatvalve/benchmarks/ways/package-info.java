/** Times each way to use Floatvalve, beside a peer or a baseline. */
@org.jspecify.annotations.NullMarked
package io.floatvalve.benchmarks.ways;
