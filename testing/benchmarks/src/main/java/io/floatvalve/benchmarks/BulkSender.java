package io.floatvalve.benchmarks;

import java.util.List;

/** One way to publish many messages with a library. */
@FunctionalInterface
interface BulkSender {
  /** Publishes each list, and waits until all its messages are confirmed. Throws if one is not. */
  void publish(String destination, Iterable<List<byte[]>> lists) throws Exception;
}
