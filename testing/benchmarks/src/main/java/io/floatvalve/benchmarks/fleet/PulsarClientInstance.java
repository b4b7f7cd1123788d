package io.floatvalve.benchmarks.fleet;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.floatvalve.benchmarks.broker.Address;
import io.floatvalve.benchmarks.broker.Broker;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.apache.pulsar.client.api.BatchReceivePolicy;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.ConsumerBuilder;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.SubscriptionType;
import org.jspecify.annotations.Nullable;

/** An instance with one consumer of Pulsar's client, from which a thread per handler receives. */
final class PulsarClientInstance implements Instance {
  private static final int WAIT_MILLIS = (int) FleetCase.BATCH_WAIT.toMillis();

  private final PulsarClient client;
  private final List<CompletableFuture<?>> threads = new ArrayList<>();
  private @Nullable Consumer<byte[]> consumer;
  private volatile boolean closed;

  PulsarClientInstance(Address address) throws IOException {
    client = address.configure(PulsarClient.builder().serviceUrl(address.url())).build();
  }

  @Override
  public void start(String queue, int batch, Handler handler) throws IOException {
    ConsumerBuilder<byte[]> builder =
        client
            .newConsumer()
            .topic(queue)
            .subscriptionName(Broker.SUBSCRIPTION)
            .subscriptionType(SubscriptionType.Shared)
            .negativeAckRedeliveryDelay(FleetCase.RETRY_DELAY.toMillis(), MILLISECONDS);
    if (batch > 1) {
      builder.batchReceivePolicy(
          BatchReceivePolicy.builder()
              .maxNumMessages(batch)
              .timeout(WAIT_MILLIS, MILLISECONDS)
              .build());
    }
    consumer = builder.subscribe();
    for (int i = 0; i < FleetCase.HANDLERS; i++) {
      threads.add(Threads.start(() -> work(batch, handler)));
    }
  }

  private void work(int batch, Handler handler) throws IOException {
    while (!closed) {
      List<Message<byte[]>> messages = receive(batch);
      if (messages.isEmpty()) {
        continue;
      }
      try {
        handler.handle(messages.stream().map(Message::getData).toList());
      } catch (RuntimeException e) {
        messages.forEach(consumer()::negativeAcknowledge);
        continue;
      }
      for (Message<byte[]> each : messages) {
        consumer().acknowledge(each);
      }
    }
  }

  private List<Message<byte[]>> receive(int batch) throws IOException {
    if (batch == 1) {
      Message<byte[]> message = consumer().receive(WAIT_MILLIS, MILLISECONDS);
      return message == null ? List.of() : List.of(message);
    }
    List<Message<byte[]>> messages = new ArrayList<>();
    consumer().batchReceive().forEach(messages::add);
    return messages;
  }

  /** The consumer sends no more permits. It still handles what it has permits for. */
  @Override
  public void pause() {
    consumer().pause();
  }

  @Override
  public void resume() {
    consumer().resume();
  }

  private Consumer<byte[]> consumer() {
    return Objects.requireNonNull(consumer);
  }

  @Override
  public void close() throws IOException {
    closed = true;
    try (client) {
      threads.forEach(CompletableFuture::join);
    }
  }
}
