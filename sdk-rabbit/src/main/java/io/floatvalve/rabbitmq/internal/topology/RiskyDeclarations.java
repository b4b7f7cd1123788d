package io.floatvalve.rabbitmq.internal.topology;

import com.rabbitmq.client.ChannelContinuationTimeoutException;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.BrokerErrors;
import java.io.IOException;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Protects the consumers' connection from declarations that the broker rejects by closing the whole
 * connection, such as a non-durable queue on RabbitMQ 4.3. Each repetition of such a declaration
 * would interrupt all consumers.
 *
 * <p>So a declaration is first tried on a temporary connection if it is the first to use a feature
 * that brokers may lack, or if it was running when the broker last closed the connection. If it
 * closes the temporary connection, it is not sent on the shared one. Thread-safe.
 *
 * <p>If the temporary connection cannot be opened, the declaration is not tried out first.
 */
final class RiskyDeclarations {
  private final TemporaryConnections connections;
  private final Set<String> suspects = ConcurrentHashMap.newKeySet();
  private final Set<String> workingFeatures = ConcurrentHashMap.newKeySet();

  RiskyDeclarations(TemporaryConnections connections) {
    this.connections = connections;
  }

  /**
   * Throws {@link Kind#INVALID} with the broker's text if the request has closed the temporary
   * connection.
   */
  <T> T send(
      AmqpConnection shared,
      String what,
      @Nullable String feature,
      TimedRequests.Request<T> request)
      throws IOException {
    if (suspects.contains(what) || (feature != null && !workingFeatures.contains(feature))) {
      trySeparately(what, request);
    }
    try {
      T result = request.send(shared);
      suspects.remove(what);
      if (feature != null) {
        workingFeatures.add(feature);
      }
      return result;
    } catch (IOException | RuntimeException e) {
      if (BrokerErrors.isConnectionError(e)) {
        // The broker does not say which of the running requests it has rejected.
        suspects.add(what);
        workingFeatures.clear();
        throw new BrokerException(Kind.UNREACHABLE, BrokerErrors.detail(e), e);
      }
      if (e instanceof ChannelContinuationTimeoutException) {
        suspects.add(what); // its answer may still close the connection
      }
      throw e;
    }
  }

  private void trySeparately(String what, TimedRequests.Request<?> request) {
    try {
      connections.run(request);
    } catch (BrokerException | ChannelContinuationTimeoutException e) {
      if (suspects.contains(what)) {
        throw new BrokerException(
            Kind.UNAVAILABLE,
            "it may close the consumers' connection, and got no answer on another one",
            null);
      }
    } catch (IOException | RuntimeException e) {
      if (BrokerErrors.isConnectionError(e)) {
        throw new BrokerException(Kind.INVALID, BrokerErrors.detail(e), e);
      }
      // Other errors close only a channel, and may not apply to the shared connection.
    }
  }
}
