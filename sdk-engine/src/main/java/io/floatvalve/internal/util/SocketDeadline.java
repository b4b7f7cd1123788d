package io.floatvalve.internal.util;

import java.io.IOException;
import java.net.Socket;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Closes a socket if a handshake takes too long. {@code Socket.setSoTimeout} is not enough: it
 * starts again with each byte, so a peer that sends a byte now and then could block a handshake
 * forever. Closing this object cancels the deadline.
 */
public final class SocketDeadline implements AutoCloseable {
  private final CompletableFuture<Void> done = new CompletableFuture<>();

  private SocketDeadline() {}

  public static SocketDeadline start(Socket socket, Duration timeout) {
    SocketDeadline deadline = new SocketDeadline();
    var unused =
        deadline
            .done
            .orTimeout(timeout.toNanos(), TimeUnit.NANOSECONDS)
            .exceptionally(
                late -> {
                  try {
                    socket.close();
                  } catch (IOException e) {
                    // Ignore the exception: the socket is not used any more.
                  }
                  return null;
                });
    return deadline;
  }

  /** Returns whether the deadline has passed, so that the socket was closed. */
  public boolean isOver() {
    return done.isCompletedExceptionally();
  }

  @Override
  public void close() {
    done.complete(null);
  }
}
