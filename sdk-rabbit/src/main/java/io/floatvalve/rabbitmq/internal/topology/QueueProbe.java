package io.floatvalve.rabbitmq.internal.topology;

import com.rabbitmq.client.AMQP;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import java.io.IOException;
import java.time.Duration;

/** Finds out within seconds whether a queue works. Thread-safe. */
public final class QueueProbe {
  public static final Duration LIMIT = Duration.ofSeconds(5);
  public static final String SILENCE =
      "the queue does not answer, although the broker does. Its node has crashed or is cut off";

  private final Answers<AMQP.Queue.DeclareOk> answers = new Answers<>(LIMIT, SILENCE);

  /** Throws a failure that {@link BrokerErrors#isQueueUnavailable} knows if the node is down. */
  public AMQP.Queue.DeclareOk ask(AmqpConnection connection, String queue) throws IOException {
    return answers.await(
        connection, queue, on -> on.onSpareChannel(c -> c.queueDeclarePassive(queue)));
  }
}
