package io.floatvalve.rabbitmq.internal.topology;

import static io.floatvalve.rabbitmq.internal.connection.AmqpConnection.withoutResult;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.ShutdownSignalException;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.BrokerErrors;
import java.io.IOException;

/**
 * Checks whether a queue exists, without waiting for the queue itself. An ordinary passive
 * declaration also asks the queue for its size, which takes a minute if its node has crashed. So
 * these commands use {@code nowait}, with which the broker reads only its own description of the
 * queue.
 */
public final class Queues {
  private Queues() {}

  /**
   * Returns whether a queue has this name. Throws if the broker knows that its node has stopped.
   */
  public static boolean exists(AmqpConnection connection, String queue) throws IOException {
    try {
      connection.expectingError(
          queue, "exists", withoutResult(channel -> requireUsable(channel, queue)));
      return true;
    } catch (IOException e) {
      if (isMissing(e)) {
        return false;
      }
      if (BrokerErrors.hasCode(e, AMQP.RESOURCE_LOCKED)) {
        return true; // the queue exists, and only another connection can use it
      }
      throw e;
    }
  }

  /** Returns the broker's error for a passive declaration; empty if there is none. */
  public static String errorOfLookup(AmqpConnection connection, String queue) throws IOException {
    return connection.provokeError(queue, "passive", c -> c.queueDeclarePassive(queue));
  }

  public static boolean isMissing(Exception failure) {
    return BrokerErrors.hasCode(failure, AMQP.NOT_FOUND)
        && !BrokerErrors.isQueueUnavailable(failure);
  }

  /** Throws if the queue does not exist, or this connection may not use it. */
  public static void requireUsable(Channel channel, String queue) throws IOException {
    channel.asyncRpc(new AMQP.Queue.Declare.Builder().queue(queue).passive().nowait().build());
    awaitEarlierCommands(channel);
  }

  /**
   * Throws if the broker has rejected an earlier command. It answers in order, and closes the
   * channel after an error.
   */
  public static void awaitEarlierCommands(Channel channel) throws IOException {
    try {
      channel.rpc(new AMQP.Channel.Flow.Builder().active().build());
    } catch (ShutdownSignalException e) {
      throw new IOException(e);
    }
  }
}
