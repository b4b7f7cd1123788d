package io.floatvalve.test;

import io.floatvalve.Message;
import io.floatvalve.internal.spi.Broker;
import io.floatvalve.internal.spi.ReceiveLink;
import io.floatvalve.internal.spi.ReceiveListener;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Executor;

/** Lends the queues of {@link InMemoryMessaging} to the simulated broker, in another package. */
public final class MemoryQueues {
  private final MemoryBroker broker;

  /** {@code notifier} tells consumers that messages have arrived. */
  public MemoryQueues(Executor notifier) {
    broker =
        new MemoryBroker() {
          @Override
          void runLater(Runnable task) {
            notifier.execute(task);
          }
        };
  }

  public void store(String queue, Message message) {
    broker.store(queue, message, Duration.ZERO);
  }

  public ReceiveLink subscribe(Broker.ReceiveRequest request, ReceiveListener listener) {
    return broker.openReceive(request, listener);
  }

  public List<Message> messages(String queue) {
    return broker.messages(queue);
  }

  public void close() {
    broker.close(Duration.ZERO);
  }
}
