package io.floatvalve.internal.consume.container;

import io.floatvalve.MessageConsumer;
import io.floatvalve.internal.spi.ReceiveLink;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/** A consumer that feeds Spring's listener container, which has its own timeout for stopping. */
public interface ContainerConsumer extends MessageConsumer {
  /** Closes the consumer. After the timeout, nothing waits for its handlers any more. */
  void closeWithin(Duration timeout);

  /** See {@link ReceiveLink#keepsQueue}. It has completed if the consumer has no channel. */
  CompletableFuture<?> keepsQueue();
}
