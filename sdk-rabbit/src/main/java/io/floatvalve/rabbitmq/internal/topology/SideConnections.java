package io.floatvalve.rabbitmq.internal.topology;

import io.floatvalve.rabbitmq.internal.connection.SharedConnection;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

/** Runs a request that may close its connection on a new one, which nothing else uses. */
public final class SideConnections {
  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(1);

  private final Supplier<SharedConnection> factory;
  private final Set<SharedConnection> open = ConcurrentHashMap.newKeySet();
  private volatile boolean closed;

  public SideConnections(Supplier<SharedConnection> factory) {
    this.factory = factory;
  }

  <T> T run(Answers.Request<T> request) throws IOException {
    SharedConnection own = factory.get();
    open.add(own);
    try {
      if (closed) {
        own.close(Duration.ZERO);
      }
      return request.send(own.get(DeclarationSender.TIMEOUT));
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
