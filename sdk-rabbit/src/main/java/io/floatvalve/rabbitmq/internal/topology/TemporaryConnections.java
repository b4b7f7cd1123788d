package io.floatvalve.rabbitmq.internal.topology;

import io.floatvalve.rabbitmq.internal.connection.SharedConnection;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

/**
 * Opens a connection for a single request, and closes it afterwards. This is for requests that the
 * broker may reject by closing the connection, which would interrupt all consumers if they shared
 * it.
 *
 * <p>If that connection cannot be opened, permissions are not checked, and a risky declaration is
 * not tried out first.
 */
public final class TemporaryConnections {
  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(1);

  private final Supplier<SharedConnection> factory;
  private final Set<SharedConnection> open = ConcurrentHashMap.newKeySet();
  private volatile boolean closed;

  public TemporaryConnections(Supplier<SharedConnection> factory) {
    this.factory = factory;
  }

  <T> T run(TimedRequests.Request<T> request) throws IOException {
    SharedConnection own = factory.get();
    open.add(own);
    try {
      if (closed) {
        own.close(Duration.ZERO);
      }
      return request.send(own.getFromAnyAddress(TimedRequests.TIMEOUT));
    } finally {
      own.close(CLOSE_TIMEOUT);
      open.remove(own);
    }
  }

  /** Returns the connections that the caller must close. No further ones are opened. */
  public List<SharedConnection> shutDown() {
    closed = true;
    return List.copyOf(open);
  }
}
