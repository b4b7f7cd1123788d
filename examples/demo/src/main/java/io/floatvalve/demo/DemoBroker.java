package io.floatvalve.demo;

import io.floatvalve.MessageConsumer;
import io.floatvalve.MessageHandler;
import io.floatvalve.Publisher;

/** A broker with one queue, on which the demo can cause faults. */
interface DemoBroker extends AutoCloseable {
  /** Returns the name and address of the broker, to be printed. */
  String description();

  /** Opens a publisher to the queue. {@link #cutConnection} cuts its connection. */
  Publisher<String> openPublisher();

  MessageConsumer startConsumer(MessageHandler<String> handler);

  /**
   * Returns true for RabbitMQ, which refuses messages for a full queue and returns unroutable
   * messages.
   */
  boolean refusesMessages();

  /** Blocks all data from the broker to the publisher, so that no more confirms arrive. */
  void withholdConfirms();

  void cutConnection();

  /** Deletes the queue. Stops the broker if the demo has started it. */
  @Override
  void close();
}
