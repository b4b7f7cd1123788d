package io.floatvalve.benchmarks.incidents;

import java.nio.ByteBuffer;
import java.time.Instant;
import java.time.temporal.ChronoUnit;

/** A message, with the times at which its run began and at which it was published. */
record Order(int number, long startMicros, long publishedMicros) {
  static long nowMicros() {
    return ChronoUnit.MICROS.between(Instant.EPOCH, Instant.now());
  }

  static Order of(byte[] payload) {
    ByteBuffer bytes = ByteBuffer.wrap(payload);
    return new Order(bytes.getInt(), bytes.getLong(), bytes.getLong());
  }

  byte[] payload() {
    return ByteBuffer.allocate(100)
        .putInt(number)
        .putLong(startMicros)
        .putLong(publishedMicros)
        .array();
  }

  long ageMicros() {
    return nowMicros() - publishedMicros;
  }
}
