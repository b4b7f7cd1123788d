package io.floatvalve.test;

import io.floatvalve.Message;
import io.floatvalve.internal.spi.PublishLink;
import io.floatvalve.internal.util.Unicode;
import java.time.Duration;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Publishes to a queue in memory. Each message is stored and confirmed at once. */
final class MemoryPublisher implements PublishLink {
  private final MemoryBroker broker;
  private final String queue;
  private final Listener listener;

  MemoryPublisher(MemoryBroker broker, String queue, Listener listener) {
    this.broker = broker;
    this.queue = queue;
    this.listener = listener;
  }

  /** Refuses only messages with invalid Unicode, which no broker accepts. */
  @Override
  public @Nullable String refusal(Message message) {
    return Unicode.refusal(message);
  }

  @Override
  public boolean sendsImmediately() {
    return true;
  }

  @Override
  public void send(long sequence, Message message) {
    Duration delay = Objects.requireNonNullElse(message.deliverAfter(), Duration.ZERO);
    broker.store(queue, message, delay);
    listener.confirmed(sequence, false, null);
  }

  @Override
  public void flush() {}

  @Override
  public void close(Duration timeout) {}

  @Override
  public void abort() {}
}
