package io.floatvalve.benchmarks.flow;

import java.nio.ByteBuffer;

/**
 * A message and what its handler does. Its index in the {@link Workload} is its number.
 *
 * @param millis how long the handler sleeps. A batch takes as long as its slowest message.
 * @param failures how many attempts fail. They take no time.
 * @param timed whether the measurement waits for this message
 */
record Job(int key, int millis, int bytes, int failures, boolean timed) {
  static Job of(int key, int millis) {
    return new Job(key, millis, 100, 0, true);
  }

  static int numberOf(byte[] payload) {
    return ByteBuffer.wrap(payload).getInt();
  }

  Job withBytes(int size) {
    return new Job(key, millis, size, failures, timed);
  }

  Job failingOnce() {
    return new Job(key, millis, bytes, 1, timed);
  }

  Job failingAlways() {
    return new Job(key, millis, bytes, Integer.MAX_VALUE, false);
  }

  Job untimed() {
    return new Job(key, millis, bytes, failures, false);
  }

  byte[] payload(int number) {
    return ByteBuffer.allocate(bytes).putInt(number).array();
  }

  String keyName() {
    return "key-" + key;
  }
}
