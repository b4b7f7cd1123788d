package io.floatvalve.pulsar;

import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.Broker.ReceiveRequest;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.internal.spi.ReceiveLink;
import io.floatvalve.internal.spi.ReceiveListener;
import io.floatvalve.internal.spi.ReceiveSession;
import io.floatvalve.pulsar.internal.client.TopicNames;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Knows the topics of the consumers that are still waiting for the broker. If it is slow or down,
 * {@code start} returns before the consumer has created its topic. The messages that the
 * application then publishes must wait for that topic, instead of being returned. Thread-safe.
 */
final class StartingConsumers {
  private final Map<ReceiveSession, List<Address>> starting = new ConcurrentHashMap<>();

  /** Returns a session that counts as starting until the broker has answered, or it is closed. */
  ReceiveSession track(ReceiveSession session) {
    return new ReceiveSession() {
      @Override
      public ReceiveLink open(ReceiveRequest request, ReceiveListener listener) {
        starting.put(this, request.addresses());
        boolean unanswered = false;
        try {
          return session.open(request, listener);
        } catch (BrokerException e) {
          unanswered = e.kind() == Kind.UNREACHABLE;
          throw e;
        } finally {
          if (!unanswered) {
            starting.remove(this);
          }
        }
      }

      @Override
      public void close(Duration timeout) {
        starting.remove(this);
        session.close(timeout);
      }
    };
  }

  boolean willCreate(String topic) {
    return starting.values().stream()
        .flatMap(List::stream)
        .anyMatch(each -> whole(each.name()).equals(whole(topic)));
  }

  private static String whole(String topic) {
    return TopicNames.withoutPartition(TopicNames.full(topic));
  }
}
