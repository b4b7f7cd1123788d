package io.floatvalve.rabbitmq.internal.publish;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.ConfirmListener;
import com.rabbitmq.client.ReturnListener;
import com.rabbitmq.client.ShutdownSignalException;
import io.floatvalve.internal.spi.PublishLink;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.BrokerErrors;
import io.floatvalve.rabbitmq.internal.message.StoredHeaders;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Notifies the publisher engine of the events on one channel: confirms, returned messages, and the
 * loss of the channel. A return precedes its confirm and has no delivery tag, so a header
 * identifies its message.
 *
 * <p>RabbitMQ's client calls these methods on the reader thread of the connection. Only {@link
 * #blocked} can also run on the thread that opens the channel. After the loss of the channel or a
 * call of {@link #stop}, the engine is not notified any more. No method throws, because RabbitMQ's
 * client would then close the channel.
 */
public final class ConfirmHandler
    implements ConfirmListener, ReturnListener, AmqpConnection.ConnectionListener {
  private static final Logger LOG = LoggerFactory.getLogger(ConfirmHandler.class);
  private static final int SEQUENCE_BITS = 40;
  private static final long CHANNEL_MARKS = (1L << (Long.SIZE - SEQUENCE_BITS)) - 1;

  private final PublishLink.Listener listener;
  private final long generation;
  private final AtomicBoolean open = new AtomicBoolean(true);
  private final AtomicBoolean logged = new AtomicBoolean();

  /**
   * Creates a handler.
   *
   * @param generation the number of the channel, at least 1; unique among publishing channels
   */
  public ConfirmHandler(PublishLink.Listener listener, long generation) {
    this.listener = listener;
    this.generation = generation;
  }

  /**
   * Combines the number of a channel and the sequence number of a message into one number. The
   * result identifies a returned message.
   */
  static long sendId(long generation, long sequence) {
    return channelMark(generation) << SEQUENCE_BITS | sequence;
  }

  /**
   * Shortens the number of a channel to 24 bits, never to 0. Marks may repeat, because the broker
   * returns a message only on the channel that sent it.
   */
  private static long channelMark(long generation) {
    return (generation - 1) % CHANNEL_MARKS + 1;
  }

  /** Stops calling the listener. A call that is already running continues. */
  void stop() {
    open.set(false);
  }

  @Override
  public void handleAck(long tag, boolean multiple) {
    if (open.get()) { // not through notifyIfOpen, which would allocate for each confirm
      try {
        listener.confirmed(tag, multiple, null);
      } catch (Throwable e) {
        logOnce(e);
      }
    }
  }

  @Override
  public void handleNack(long tag, boolean multiple) {
    notifyIfOpen(() -> listener.nacked(tag, multiple, null));
  }

  @Override
  public void handleReturn(
      int code,
      String text,
      String exchange,
      String routingKey,
      BasicProperties properties,
      byte[] body) {
    Map<String, Object> headers = properties.getHeaders();
    long sendId = headers == null ? 0 : sendId(headers.get(StoredHeaders.SEND_ID));
    if (sendId >>> SEQUENCE_BITS == channelMark(generation)) {
      long sequence = sendId & (1L << SEQUENCE_BITS) - 1;
      notifyIfOpen(() -> listener.returned(sequence, code, text, exchange, routingKey));
    }
  }

  private static long sendId(@Nullable Object header) {
    return header instanceof byte[] bytes && bytes.length >= Long.BYTES
        ? ByteBuffer.wrap(bytes).getLong()
        : 0; // no channel has this mark
  }

  @Override
  public void blocked(String reason) {
    notifyIfOpen(() -> listener.blocked(reason));
  }

  @Override
  public void unblocked() {
    notifyIfOpen(listener::unblocked);
  }

  void handleChannelLoss(ShutdownSignalException signal) {
    if (open.compareAndSet(true, false)) {
      callSafely(() -> listener.lost(signal.isHardError(), BrokerErrors.detail(signal)));
    }
  }

  private void notifyIfOpen(Runnable call) {
    if (open.get()) {
      callSafely(call);
    }
  }

  private void callSafely(Runnable call) {
    try {
      call.run();
    } catch (Throwable e) {
      logOnce(e);
    }
  }

  private void logOnce(Throwable e) {
    if (logged.compareAndSet(false, true)) {
      LOG.error(
          "The listener of publishing channel {} failed. Its further failures are not logged",
          generation,
          e);
    }
  }
}
