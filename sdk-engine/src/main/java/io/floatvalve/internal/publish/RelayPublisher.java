package io.floatvalve.internal.publish;

import io.floatvalve.Codec;
import io.floatvalve.Interceptor;
import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import io.floatvalve.internal.health.PublisherStatus;
import io.floatvalve.internal.outbox.OutboxSupport;
import io.floatvalve.internal.outbox.StandaloneMessage;
import io.floatvalve.internal.publish.message.PublisherSettings;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Publishes the messages that an outbox has stored for one destination. Thread-safe. */
public final class RelayPublisher {
  private final PublisherEngine engine;
  private final OutboxSupport support;
  private final Publisher<byte[]> publisher;

  RelayPublisher(PublisherEngine engine, OutboxSupport support, @Nullable Interceptor interceptor) {
    this.engine = engine;
    this.support = support;
    var bytes = new ValueEncoder<>(engine.toString(), Codec.bytes(), null, null);
    this.publisher = new CodecPublisher<>(settings().address().name(), engine, bytes, interceptor);
  }

  /**
   * Blocks while the send queue is full.
   *
   * @param calledNanos when the application gave the message to the outbox
   * @return null if the message needs the application's own settings for the client library, and
   *     this publisher has none
   */
  public @Nullable CompletableFuture<PublishOutcome> publish(
      StandaloneMessage stored, long calledNanos) {
    Message message = support.attach(stored);
    return message == null ? null : publisher.publishAsync(message, calledNanos);
  }

  /** Returns whether the publisher is connected, and the broker does not block it. */
  public boolean canSend() {
    return engine.status().state() == PublisherStatus.State.OPEN;
  }

  /** Closes the publisher without waiting for outcomes, because the outbox still has the rows. */
  public void close() {
    boolean unused = engine.closeWithin(Duration.ZERO);
  }

  @Nullable String refusal(Message message) {
    return engine.refusal(message);
  }

  PublisherSettings settings() {
    return engine.settings();
  }

  boolean isCustomised() {
    return support.isCustomised();
  }
}
