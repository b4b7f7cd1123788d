package io.floatvalve.demo;

import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.MessageConsumer;
import io.floatvalve.MessageHandler;
import io.floatvalve.Messaging;
import io.floatvalve.Publisher;

/** A broker on which the demo can cause faults. */
interface DemoBroker extends AutoCloseable {
  /** Returns the name and address of the broker, to be printed. */
  String description();

  /** Returns the side that {@link #withholdConfirms} and {@link #cutConnection} affect. */
  Messaging publishing();

  /** Returns the side whose connections have no faults. */
  Messaging consuming();

  /** Opens a publisher to the queue of part 1. {@link #cutConnection} cuts its connection. */
  Publisher<String> openPublisher();

  MessageConsumer startConsumer(MessageHandler<String> handler);

  /**
   * Returns true for RabbitMQ, which refuses messages for a full queue and returns unroutable
   * messages.
   */
  boolean refusesMessages();

  /** Blocks all data from the broker to the publisher, so that no more confirms arrive. */
  void withholdConfirms();

  /** Returns how many connections it has cut. */
  int cutConnection();

  /** Returns the address for connections without faults. */
  String uri();

  /** Creates a queue or topic that lasts as long as the demo, and returns its full name. */
  String createQueue(String name);

  /** Opens a publisher whose connection has no faults. */
  Publisher<String> publisherTo(String queue);

  /** Prepares a consumer of a queue from {@link #createQueue}. Its connection has no faults. */
  <T> ConsumerBuilder<T> consumer(String queue, Codec<T> codec);

  /** Deletes the queues. Stops the broker if the demo has started it. */
  @Override
  void close();
}
