package io.floatvalve.benchmarks.compare;

import io.floatvalve.benchmarks.broker.Address;
import io.floatvalve.benchmarks.broker.Broker;
import java.io.IOException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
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
  private final ExecutorService handlers = Executors.newFixedThreadPool(HANDLERS);
  private final Semaphore freeHandlers = new Semaphore(HANDLERS);

  PulsarClientLibrary(Row row, Address address) throws IOException {
    this.row = row;
    client = address.configure(PulsarClient.builder().serviceUrl(address.url())).build();
  }

  @Override
  public Sender openSender(String topic) throws IOException {
    Producer<byte[]> producer = client.newProducer().topic(topic).blockIfQueueFull(true).create();
    return number -> {
      TypedMessageBuilder<byte[]> message = producer.newMessage().value(row.payload(number));
      String key = row.key(number);
      return (key == null ? message : message.key(key)).sendAsync().handle((id, e) -> e == null);
    };
  }

  @Override
  public void startConsumer(String topic, Handler handler) throws IOException {
    client
        .newConsumer()
        .topic(topic)
        .subscriptionName(Broker.SUBSCRIPTION)
        .subscriptionType(SubscriptionType.Shared)
        .negativeAckRedeliveryDelay(1, TimeUnit.SECONDS) // like Floatvalve's first retry
        .messageListener(
            (consumer, message) -> {
              freeHandlers.acquireUninterruptibly();
              handlers.execute(
                  () -> {
                    if (handler.succeeds(message.getData())) {
                      var unused = consumer.acknowledgeAsync(message);
                    } else {
                      consumer.negativeAcknowledge(message);
                    }
                    freeHandlers.release();
                  });
            })
        .subscribe();
  }

  @Override
  public void close() throws IOException {
    freeHandlers.acquireUninterruptibly(HANDLERS);
    handlers.shutdown();
    freeHandlers.release(HANDLERS);
    client.close();
  }
}
