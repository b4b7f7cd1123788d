package io.floatvalve.benchmarks.outbox;

import io.floatvalve.Messaging;
import java.util.function.Consumer;

/** A broker's plain client, which judges the arrivals and publishes for the peers. */
interface Broker {
  String SUBSCRIPTION = "benchmark";

  Messaging newMessaging();

  /** Creates a queue, or a topic with a subscription, and returns its name. */
  String newDestination() throws Exception;

  void consume(String destination, int prefetch, Consumer<byte[]> payloads) throws Exception;

  Sender sender(String destination) throws Exception;

  /** Publishes a persistent message, and returns after its confirm. Thread-safe. */
  interface Sender {
    void send(String key, String text);
  }
}
