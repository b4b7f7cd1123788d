package io.floatvalve.rabbitmq.internal.connection;

/** A channel's default consumer that can end its channel without harming the others. */
public interface DeliveryFailureListener {
  /** The reason for such an end, unless the heap was full. */
  String REASON = "a delivery has thrown an exception in RabbitMQ's client";

  /**
   * Called on the reader thread if a delivery has thrown, for example in a collector of the
   * application. The channel must send no further acknowledgement, and must be closed.
   */
  void deliveryFailed(Throwable failure);
}
