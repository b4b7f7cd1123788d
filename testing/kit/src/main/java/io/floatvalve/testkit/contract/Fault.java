package io.floatvalve.testkit.contract;

/** Breaks the broker or the network, and repairs it. */
interface Fault {
  void run() throws Exception;
}
