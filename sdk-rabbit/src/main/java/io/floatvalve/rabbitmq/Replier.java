package io.floatvalve.rabbitmq;

import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Latency;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.Publisher;
import io.floatvalve.internal.event.Printable;
import io.floatvalve.rabbitmq.internal.request.ReplyExchanges;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A consumer that publishes what its handler returns. */
final class Replier<T, R> implements MessageConsumer {
  private static final Logger LOG = LoggerFactory.getLogger(Replier.class);

  private final Publisher<byte[]> replies;
  private final ReplyExchanges exchanges;
  private final Codec<R> codec;
  private final ReplyHandler<T, R> handler;
  private final MessageConsumer consumer;
  // A handler that closes its consumer still needs the publisher.
  private final AtomicInteger running = new AtomicInteger();
  private volatile boolean closed;

  /** Starts the consumer. {@code replies} publishes to the default exchange. */
  Replier(
      ConsumerBuilder<T> requests,
      Publisher<byte[]> replies,
      ReplyExchanges exchanges,
      Codec<R> codec,
      ReplyHandler<T, R> handler) {
    this.replies = replies;
    this.exchanges = exchanges;
    this.codec = codec;
    this.handler = handler;
    try {
      this.consumer = requests.start(this::answer);
    } catch (RuntimeException e) {
      closePublishers();
      throw e;
    }
  }

  private void answer(Delivery<T> request) throws Exception {
    running.incrementAndGet();
    try {
      R reply = handler.handle(request);
      String replyTo = request.message().replyTo();
      if (reply != null && replyTo != null && !replyTo.isEmpty()) {
        send(reply, replyTo, request.message());
      }
    } finally {
      if (running.decrementAndGet() == 0 && closed) {
        closePublishers();
      }
    }
  }

  /** Never throws, because the handler has done its work and must not run again. */
  private void send(R reply, String replyTo, Message request) {
    String id = request.correlationId() == null ? request.messageId() : request.correlationId();
    try {
      Message message =
          codec.encode(reply).toBuilder().routingKey(replyTo).correlationId(id).build();
      if (ReplyExchanges.mayNameExchange(replyTo)) {
        exchanges.send(message, replyTo);
      } else {
        replies.publish(message);
      }
    } catch (Throwable e) {
      LOG.warn(
          "{}: the reply to '{}' may be lost, and its request is not handled again: {}",
          replies,
          Printable.text(replyTo),
          Printable.describe(e));
    }
  }

  private void closePublishers() {
    exchanges.close();
    replies.close();
  }

  @Override
  public boolean pause(Duration timeout) {
    return consumer.pause(timeout);
  }

  @Override
  public void resume() {
    consumer.resume();
  }

  @Override
  public Latency latency() {
    return consumer.latency();
  }

  @Override
  public void close() {
    consumer.close();
    closed = true;
    if (running.get() == 0) {
      closePublishers();
    }
  }
}
