package io.floatvalve.rabbitmq.internal.connection;

import com.rabbitmq.client.MissedHeartbeatException;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.SocketTimeoutException;

/**
 * The input of a socket, which notices when the broker is silent.
 *
 * <p>RabbitMQ's client sets a read timeout of a quarter of the heartbeat. Between frames, it gives
 * up at the ninth timeout in a row, but within a frame at the first one. With our short heartbeat,
 * a pause of 4 seconds would then end a busy connection. So this class waits for the ninth timeout
 * in both cases.
 */
final class WatchedInput extends FilterInputStream {
  private static final int HEARTBEAT_BYTES = 8;
  private static final int MAX_TIMEOUTS = 9;

  private volatile long lastDataNanos = System.nanoTime();
  private volatile boolean expectsHeartbeats;
  private int timeouts; // in a row; used only by the reader thread

  WatchedInput(InputStream in) {
    super(in);
  }

  /** Must be called after the handshake, which has a read timeout of its own. */
  void expectHeartbeats() {
    expectsHeartbeats = true;
  }

  @Override
  public int read(byte[] bytes, int offset, int length) throws IOException {
    for (; timeouts < MAX_TIMEOUTS; timeouts++) {
      try {
        return readOnce(bytes, offset, length);
      } catch (SocketTimeoutException e) {
        if (!expectsHeartbeats) {
          throw e;
        }
      }
    }
    // Between frames, the client counts this as one timeout. Its next reads end here at once.
    throw new MissedHeartbeatException("the broker sends nothing, not even a heartbeat");
  }

  private int readOnce(byte[] bytes, int offset, int length) throws IOException {
    int count = in.read(bytes, offset, length);
    timeouts = 0;
    if (count > HEARTBEAT_BYTES) {
      lastDataNanos = System.nanoTime();
    }
    return count;
  }

  /** Returns for how long the broker has sent nothing but heartbeats. */
  long silenceNanos() {
    return System.nanoTime() - lastDataNanos;
  }
}
