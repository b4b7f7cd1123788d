package io.floatvalve.benchmarks.ways;

import io.floatvalve.benchmarks.broker.Address;

/** What the runner tells a contestant about one run. */
record Task(Address address, String queue, int messages, int bytes) {
  /** Returns the name of the queue that receives the dead letters or the relayed messages. */
  String target() {
    return queue + ".dead";
  }
}
