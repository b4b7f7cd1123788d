package io.floatvalve.benchmarks.library;

import java.nio.ByteBuffer;

/** Payloads that begin with the number of their message. */
public final class Payloads {
  private Payloads() {}

  public static byte[] of(int number, int bytes) {
    return ByteBuffer.allocate(bytes).putInt(number).array();
  }

  public static int numberOf(byte[] payload) {
    return ByteBuffer.wrap(payload).getInt();
  }
}
