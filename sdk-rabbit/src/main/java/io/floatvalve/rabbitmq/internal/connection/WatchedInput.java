package io.floatvalve.rabbitmq.internal.connection;

import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;

/** The input of a socket, with the time at which the broker last sent more than a heartbeat. */
final class WatchedInput extends FilterInputStream {
  private static final int HEARTBEAT_BYTES = 8;

  private volatile long lastDataNanos = System.nanoTime();

  WatchedInput(InputStream in) {
    super(in);
  }

  @Override
  public int read(byte[] bytes, int offset, int length) throws IOException {
    int count = in.read(bytes, offset, length);
    if (count > HEARTBEAT_BYTES) {
      lastDataNanos = System.nanoTime();
    }
    return count;
  }

  long silenceNanos() {
    return System.nanoTime() - lastDataNanos;
  }
}
