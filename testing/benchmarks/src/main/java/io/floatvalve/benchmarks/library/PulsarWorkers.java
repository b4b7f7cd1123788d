package io.floatvalve.benchmarks.library;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.floatvalve.benchmarks.Threads;
import io.floatvalve.benchmarks.broker.Broker;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.apache.pulsar.client.api.BatchReceivePolicy;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.ConsumerBuilder;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.SubscriptionType;

/** One consumer of Pulsar's client, from which a thread per handler receives. */
final class PulsarWorkers {
  private final List<CompletableFuture<?>> threads = new ArrayList<>();
  private final Consumer<byte[]> consumer;
  private final int waitMillis;
  private volatile boolean closed;

  PulsarWorkers(PulsarClient client, String queue, Usage usage, Library.Handler handler)
      throws IOException {
    waitMillis = (int) usage.batchWait.toMillis();
    int batch = usage.batchSize;
    ConsumerBuilder<byte[]> builder =
        client
            .newConsumer()
            .topic(queue)
            .subscriptionName(Broker.SUBSCRIPTION)
            .subscriptionType(SubscriptionType.Shared)
            .negativeAckRedeliveryDelay(usage.retryDelay.toMillis(), MILLISECONDS);
    if (batch > 1) {
      builder.batchReceivePolicy(
          BatchReceivePolicy.builder()
              .maxNumMessages(batch)
              .timeout(waitMillis, MILLISECONDS)
              .build());
    }
    consumer = builder.subscribe();
    for (int i = 0; i < usage.workers; i++) {
      threads.add(Threads.start(() -> work(batch, handler)));
    }
  }

  private void work(int batch, Library.Handler handler) throws IOException, InterruptedException {
    while (!closed) {
      List<Message<byte[]>> messages = receive(batch);
      if (messages.isEmpty()) {
        continue;
      }
      try {
        handler.handle(messages.stream().map(Message::getData).map(Payloads::numberOf).toList());
      } catch (IOException | RuntimeException e) {
        messages.forEach(consumer::negativeAcknowledge);
        continue;
      }
      for (Message<byte[]> each : messages) {
        consumer.acknowledge(each);
      }
    }
  }

  private List<Message<byte[]>> receive(int batch) throws IOException {
    if (batch == 1) {
      Message<byte[]> message = consumer.receive(waitMillis, MILLISECONDS);
      return message == null ? List.of() : List.of(message);
    }
    List<Message<byte[]>> messages = new ArrayList<>();
    consumer.batchReceive().forEach(messages::add);
    return messages;
  }

  /** The consumer sends no more permits. It still handles what it has permits for. */
  void setPaused(boolean paused) {
    if (paused) {
      consumer.pause();
    } else {
      consumer.resume();
    }
  }

  /** Waits for the running calls. */
  void stop() {
    closed = true;
    threads.forEach(CompletableFuture::join);
  }
}
