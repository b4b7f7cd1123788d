package io.floatvalve.benchmarks.compare;

import io.floatvalve.benchmarks.broker.Address;
import io.floatvalve.benchmarks.broker.Broker;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.SubscriptionType;
import org.apache.pulsar.client.api.TypedMessageBuilder;

/** Pulsar's client, whose producers wait for space and whose consumers use a pool of threads. */
final class PulsarClientLibrary implements Library {
  private final Row row;
  private final PulsarClient client;
  private final PlainHandlers handlers;
  private final Semaphore space;
  private final List<Producer<byte[]>> producers = new ArrayList<>();

  PulsarClientLibrary(Row row, Address address) throws IOException {
    this.row = row;
    handlers = new PlainHandlers(row);
    // Only keys need messages beyond those of the running calls, to reach all threads.
    space =
        new Semaphore(
            row.consuming == Row.Consuming.BY_KEY
                ? handlers.prefetch()
                : row.consuming.handlers * row.batchSize);
    client = address.configure(PulsarClient.builder().serviceUrl(address.url())).build();
  }

  @Override
  public Sender openSender(String topic) throws IOException {
    Producer<byte[]> producer =
        client.newProducer().topic(topic).blockIfQueueFull(row.blocksIfQueueFull).create();
    producers.add(producer);
    return number -> {
      TypedMessageBuilder<byte[]> message = producer.newMessage().value(row.payload(number));
      String key = row.key(number);
      return (key == null ? message : message.key(key)).sendAsync().handle((id, e) -> e == null);
    };
  }

  @Override
  public void startConsumer(String topic, Handler handler) throws IOException {
    subscribe(
        topic,
        handler,
        switch (row.consuming) {
          case ORDERED -> SubscriptionType.Failover;
          case BY_KEY -> SubscriptionType.Key_Shared;
          case NONE, UNORDERED, BATCHES, PULL -> SubscriptionType.Shared;
        });
  }

  @Override
  public void startIdleConsumer(String topic) throws IOException {
    subscribe(topic, numbers -> {}, SubscriptionType.Shared);
  }

  private void subscribe(String topic, Handler handler, SubscriptionType type) throws IOException {
    client
        .newConsumer()
        .topic(topic)
        .subscriptionName(Broker.SUBSCRIPTION)
        .subscriptionType(type)
        .negativeAckRedeliveryDelay(1, TimeUnit.SECONDS) // like Floatvalve's first retry
        .messageListener(
            (consumer, message) -> {
              space.acquireUninterruptibly();
              handlers.submit(
                  handler,
                  message.getData(),
                  succeeded -> {
                    if (succeeded) {
                      var unused = consumer.acknowledgeAsync(message);
                    } else {
                      consumer.negativeAcknowledge(message);
                    }
                    space.release();
                  });
            })
        .subscribe();
  }

  @Override
  public void close() throws IOException {
    handlers.close();
    for (Producer<byte[]> each : producers) {
      each.flushAsync()
          .handle((done, e) -> true)
          .completeOnTimeout(false, CLOSE_SECONDS, TimeUnit.SECONDS)
          .join();
    }
    space.release(row.messages); // The client waits for its listeners.
    client.close();
  }
}
