package io.floatvalve.spring.internal.container;

import io.floatvalve.internal.event.Printable;
import io.floatvalve.internal.spi.BrokerException;
import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.springframework.amqp.rabbit.connection.ConnectionFactory;

/**
 * Opens the {@link SpringConnection} of a listener, and another one after its loss. Thread-safe.
 */
final class SpringConnector {
  private final ConnectionFactory factory;
  private final ReentrantLock opening = new ReentrantLock();
  private volatile @Nullable SpringConnection current;
  private volatile boolean closed;

  SpringConnector(ConnectionFactory factory) {
    this.factory = factory;
  }

  /** Throws a {@link BrokerException} if Spring cannot connect. */
  SpringConnection connect() {
    SpringConnection known = current;
    if (known != null && known.isOpen()) {
      return known;
    }
    opening.lock();
    try {
      known = current;
      return known != null && known.isOpen() ? known : replace(known);
    } catch (IOException | RuntimeException e) {
      throw new BrokerException(
          BrokerException.Kind.UNREACHABLE,
          "Spring's ConnectionFactory cannot connect: " + Printable.describe(e),
          e);
    } finally {
      opening.unlock();
    }
  }

  private SpringConnection replace(@Nullable SpringConnection lost) throws IOException {
    if (lost != null) {
      lost.requeueIfLost();
      lost.close();
    }
    if (closed) {
      throw new IOException("the listener has stopped");
    }
    SpringConnection next = new SpringConnection(factory);
    current = next;
    if (closed) {
      next.close();
    }
    return next;
  }

  void close() {
    closed = true;
    Optional.ofNullable(current).ifPresent(SpringConnection::close);
  }
}
