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
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Publishes the messages that an outbox has stored for one destination. Thread-safe. */
public final class RelayPublisher {
  /** Less than half of the shortest wait that is an incident in a latency report. */
  private static final long LONG_WAIT_NANOS = TimeUnit.SECONDS.toNanos(2);

  /** A latency log looks for findings twice in this time. */
  private static final long RECENT_NANOS = TimeUnit.SECONDS.toNanos(4);

  private final PublisherEngine engine;
  private final OutboxSupport support;
  private final @Nullable Publisher<byte[]> intercepted;
  private volatile long lateMessageNanos = System.nanoTime() - RECENT_NANOS;

  RelayPublisher(PublisherEngine engine, OutboxSupport support, @Nullable Interceptor interceptor) {
    this.engine = engine;
    this.support = support;
    var bytes = new ValueEncoder<>(engine.toString(), Codec.bytes(), null, null);
    this.intercepted =
        interceptor == null
            ? null
            : new CodecPublisher<>(
                settings().address().name(), engine, bytes, interceptor, () -> {});
  }

  /**
   * Blocks while the send queue is full. A callback of the result must never block.
   *
   * @param calledNanos when the application gave the message to the outbox
   * @return null if the message needs the application's own settings for the client library, and
   *     this publisher has none
   */
  public @Nullable CompletableFuture<PublishOutcome> publish(
      StandaloneMessage stored, long calledNanos) {
    long now = System.nanoTime();
    if (now - calledNanos >= LONG_WAIT_NANOS) {
      lateMessageNanos = now;
    }
    Message message = support.attach(stored);
    if (message == null) {
      return null;
    }
    return intercepted == null
        ? engine.publishHidden(message, calledNanos)
        : intercepted.publishAsync(message, calledNanos);
  }

  /** Returns the name under which its latencies are logged. */
  public String name() {
    return settings().name();
  }

  /** Returns whether a recent message had waited in the outbox for seconds. */
  public boolean hasRelayedLate() {
    return System.nanoTime() - lateMessageNanos < RECENT_NANOS;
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
