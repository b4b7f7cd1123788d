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
 * Protects the consumers' connection from declarations that the broker answers by closing it. A
 * declaration is first sent on a connection of its own if it was running at such a close, or is the
 * first to use a feature that brokers may lack. Thread-safe.
 */
final class Rehearsals {
  private final SideConnections connections;
  private final Set<String> suspects = ConcurrentHashMap.newKeySet();
  private final Set<String> workingFeatures = ConcurrentHashMap.newKeySet();

  Rehearsals(SideConnections connections) {
    this.connections = connections;
  }

  /**
   * Throws {@link Kind#INVALID} with the broker's text if the rehearsal has closed a connection.
   */
  <T> T send(
      AmqpConnection shared, String what, @Nullable String feature, Answers.Request<T> request)
      throws IOException {
    if (suspects.contains(what) || (feature != null && !workingFeatures.contains(feature))) {
      rehearse(what, request);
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
        // The broker does not say which of the running requests it has refused.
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

  private void rehearse(String what, Answers.Request<?> request) {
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
      // Other refusals close only a channel, and may not apply to the shared connection.
    }
  }
}
