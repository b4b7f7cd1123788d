package io.floatvalve.rabbitmq.internal.prefetch;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Method;
import io.floatvalve.rabbitmq.internal.connection.BrokerCommands;
import io.floatvalve.rabbitmq.internal.delivery.AckSender;
import io.floatvalve.rabbitmq.internal.delivery.ChannelConsumer;
import io.floatvalve.rabbitmq.internal.delivery.ConsumedQueue;
import io.floatvalve.rabbitmq.internal.delivery.UnregisteredTags;
import io.floatvalve.rabbitmq.internal.message.DeliveryTracker;
import io.floatvalve.rabbitmq.internal.topology.Queues;
import java.io.IOException;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/**
 * The parts of a subscription with which {@link OrderedPrefetch} and its helpers work. The lock
 * guards the switcher, the deliveries and the sender of acknowledgements.
 */
public record ChannelParts(
    Channel channel,
    ConsumedQueue queue,
    PrefetchPlan plan,
    Object lock,
    PrefetchSwitcher switcher,
    DeliveryTracker deliveries,
    AckSender acks,
    UnregisteredTags tags) {
  /** How long the broker must send nothing before its messages count as complete. */
  static final long QUIET_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

  /** As long as the connection waits for a response. */
  static final long WRITE_NANOS = TimeUnit.MINUTES.toNanos(10);

  /** Runs commands on another thread, without the lock. No other step begins until they end. */
  void startStep(BrokerCommands commands) {
    switcher.startThread("floatvalve-rabbit-resize", commands);
  }

  /** Returns whether the condition became true in time. It is tested with the lock. */
  boolean await(BooleanSupplier condition, long nanos) {
    synchronized (lock) {
      return switcher.await(condition, nanos);
    }
  }

  /**
   * Waits until a consumer whose acknowledgements are suspended is full, so that no message is on
   * its way to it. Returns false if the queue has too few messages. Called without the lock.
   */
  boolean awaitFull(ChannelConsumer consumer) throws IOException {
    if (!await(consumer::isFull, 0)) {
      Queues.awaitEarlierCommands(channel); // the broker may be far away
    }
    return await(consumer::isFull, QUIET_NANOS);
  }

  Method consumeWithoutResponse(ChannelConsumer consumer, Map<String, Object> arguments) {
    return new AMQP.Basic.Consume.Builder()
        .queue(queue.name())
        .consumerTag(consumer.tag())
        .arguments(arguments)
        .nowait()
        .build();
  }

  static Method cancelWithoutResponse(ChannelConsumer consumer) {
    return new AMQP.Basic.Cancel.Builder().consumerTag(consumer.tag()).nowait().build();
  }

  /** Returns when the broker has executed the {@link AckSender.Group}. Called without the lock. */
  void awaitGroup() throws IOException {
    if (!await(acks::isGroupWritten, WRITE_NANOS)) {
      throw new IOException("the commands that change the prefetch could not be sent");
    }
    Queues.awaitEarlierCommands(channel);
  }

  void resume(ChannelConsumer consumer) {
    synchronized (lock) {
      deliveries.resume(consumer.deliveries());
      acks.sendAll();
    }
  }

  /** Returns how many deliveries still wait for the application. Needs the lock. */
  int unhandled() {
    return deliveries.outstanding() - deliveries.unsent();
  }
}
