package io.floatvalve.pulsar.internal.permits;

import java.util.Set;
import java.util.function.UnaryOperator;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.ConsumerInterceptor;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.MessageId;
import org.jspecify.annotations.Nullable;

/**
 * Calls a function for each message that arrives from the broker, on a thread of Pulsar's client,
 * and adds its result to the receive queue. The consumer uses it to record the arrival time and to
 * wake the engine. A {@code messageListener} would not do, because it takes the message out of the
 * queue, and the client then requests another one.
 */
public record ArrivalInterceptor(UnaryOperator<Message<byte[]>> arrival)
    implements ConsumerInterceptor<byte[]> {
  @Override
  public Message<byte[]> onArrival(Consumer<byte[]> consumer, Message<byte[]> message) {
    return arrival.apply(message);
  }

  @Override
  public Message<byte[]> beforeConsume(Consumer<byte[]> consumer, Message<byte[]> message) {
    return message;
  }

  @Override
  public void onAcknowledge(
      Consumer<byte[]> consumer, MessageId id, @Nullable Throwable exception) {}

  @Override
  public void onAcknowledgeCumulative(
      Consumer<byte[]> consumer, MessageId id, @Nullable Throwable exception) {}

  @Override
  public void onNegativeAcksSend(Consumer<byte[]> consumer, Set<MessageId> ids) {}

  @Override
  public void onAckTimeoutSend(Consumer<byte[]> consumer, Set<MessageId> ids) {}

  @Override
  public void close() {}
}
