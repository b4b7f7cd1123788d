package io.floatvalve.rabbitmq.internal.connection;

/** A channel's default consumer that can end its channel without harming the others. */
public interface DeliveryFailureListener {
  /**
   * Called on the reader thread if a delivery has thrown, for example in a collector of the
   * application. The channel must send no further acknowledgement, and must be closed.
   */
  void deliveryFailed();
}
