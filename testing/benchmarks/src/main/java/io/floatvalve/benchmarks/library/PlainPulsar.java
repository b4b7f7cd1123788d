package io.floatvalve.benchmarks.library;

import io.floatvalve.benchmarks.Progress;
import io.floatvalve.benchmarks.broker.Address;
import io.floatvalve.benchmarks.broker.Broker;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.IntConsumer;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.ConsumerBuilder;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.ProducerBuilder;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;
import org.apache.pulsar.client.api.SubscriptionType;
import org.apache.pulsar.client.api.TypedMessageBuilder;

/** Pulsar's client. A listener passes messages to a pool of threads, unless there are workers. */
public final class PlainPulsar implements Library {
  private static final int PIPELINED_RECEIVE_QUEUE = 5_000;
  public static final int ACKNOWLEDGED_ENTRIES = 25;

  private final Usage usage;
  private final PulsarClient client;
  private final PlainHandlers handlers;
  private final Semaphore space;
  private final List<Producer<byte[]>> producers = new ArrayList<>();
  private final List<PulsarWorkers> workers = new ArrayList<>();

  public PlainPulsar(Address address, Usage usage) throws IOException {
    this.usage = usage;
    handlers = new PlainHandlers(usage, usage.workers > 0 ? 0 : usage.consuming.handlers);
    // Only keys need messages beyond those of the running calls, to reach all threads.
    space =
        new Semaphore(
            usage.consuming == Consuming.BY_KEY
                ? handlers.prefetch()
                : usage.consuming.handlers * usage.batchSize);
    client = address.configure(PulsarClient.builder().serviceUrl(address.url())).build();
  }

  /** Only the client's memory limit restricts the unconfirmed messages. */
  @Override
  public void publish(String topic, byte[] payload, Progress progress) throws Exception {
    try (Producer<byte[]> producer =
        client
            .newProducer()
            .topic(topic)
            .enableBatching(usage.batches)
            .blockIfQueueFull(true)
            .sendTimeout(0, TimeUnit.SECONDS)
            .create()) {
      for (int i = 0; i < progress.total(); i++) {
        String key = usage.key(i);
        TypedMessageBuilder<byte[]> message = producer.newMessage().value(payload);
        var unused =
            (key == null ? message : message.key(key))
                .sendAsync()
                .thenAccept(id -> progress.countMessage());
      }
      progress.awaitAllMessages();
    }
  }

  @Override
  public void consume(String topic, Progress progress) throws Exception {
    try (Consumer<byte[]> consumer = sharedConsumer(topic).subscribe()) {
      for (int i = 0; i < progress.total(); i++) {
        Message<byte[]> message = consumer.receive();
        progress.countMessage();
        var unused = consumer.acknowledgeAsync(message);
      }
    }
  }

  /** Has as many open calls as Floatvalve, and acknowledges each message when its call ends. */
  public void consumeWithoutBlocking(String topic, Progress progress, Executor calls)
      throws Exception {
    Semaphore open = new Semaphore(Consuming.UNORDERED.handlers);
    try (Consumer<byte[]> consumer = sharedConsumer(topic).subscribe()) {
      for (int i = 0; i < progress.total(); i++) {
        Message<byte[]> message = consumer.receive();
        open.acquire();
        var unused =
            CompletableFuture.runAsync(progress::countMessage, calls)
                .thenRun(
                    () -> {
                      var unusedToo = consumer.acknowledgeAsync(message);
                      open.release();
                    });
      }
      progress.awaitAllMessages();
    }
  }

  @Override
  public Sender openSender(String topic) throws IOException {
    ProducerBuilder<byte[]> builder = client.newProducer().topic(topic);
    if (usage.blocksIfQueueFull != null) {
      builder.blockIfQueueFull(usage.blocksIfQueueFull);
    }
    Producer<byte[]> producer = builder.create();
    producers.add(producer);
    return new ProducerSender(producer, usage);
  }

  @Override
  public void startConsumer(String topic, Handler handler) throws IOException {
    if (usage.workers > 0) {
      workers.add(new PulsarWorkers(client, topic, usage, handler));
      return;
    }
    subscribe(
        topic,
        handler,
        switch (usage.consuming) {
          case ORDERED -> SubscriptionType.Failover;
          case BY_KEY -> SubscriptionType.Key_Shared;
          case NONE, UNORDERED, BATCHES, PULL -> SubscriptionType.Shared;
        });
  }

  @Override
  public void listen(String topic, IntConsumer handler) throws IOException {
    sharedConsumer(topic)
        .messageListener(
            (consumer, message) -> {
              handler.accept(Payloads.numberOf(message.getData()));
              var unused = consumer.acknowledgeAsync(message);
            })
        .subscribe();
  }

  @Override
  public void relay(String from, String to, Progress confirmed) throws IOException {
    Sender out = openSender(to);
    Duration wait = Duration.ofMillis(100);
    Usage oneThread = new Usage().consuming(Consuming.UNORDERED, 1, wait).workers(1, wait);
    Handler handler =
        numbers -> {
          if (!out.send(numbers.get(0))) {
            throw new IOException("The message was not confirmed");
          }
          confirmed.countMessage();
        };
    for (int i = 0; i < RELAY_CONSUMERS; i++) {
      workers.add(new PulsarWorkers(client, from, oneThread, handler));
    }
  }

  /** The client's memory limit blocks the listener if the confirms fall behind. */
  @Override
  public void relayPipelined(String from, String to, Progress confirmed) throws IOException {
    Producer<byte[]> out =
        client
            .newProducer()
            .topic(to)
            .enableBatching(usage.batches)
            .blockIfQueueFull(true)
            .create();
    sharedConsumer(from)
        .receiverQueueSize(PIPELINED_RECEIVE_QUEUE)
        .messageListener(
            (consumer, message) -> {
              TypedMessageBuilder<byte[]> copy = out.newMessage().value(message.getData());
              if (usage.relaysHeaders) {
                copy.properties(message.getProperties());
              }
              if (!usage.relayDelay.isZero()) {
                copy.deliverAfter(usage.relayDelay.toMillis(), TimeUnit.MILLISECONDS);
              }
              var unused =
                  copy.sendAsync()
                      .whenComplete(
                          (id, failure) -> {
                            if (failure == null) {
                              confirmed.countMessage();
                              var unusedToo = consumer.acknowledgeAsync(message);
                            } else {
                              consumer.negativeAcknowledge(message);
                            }
                          });
            })
        .subscribe();
  }

  @Override
  public void setPaused(boolean paused) {
    workers.get(workers.size() - 1).setPaused(paused);
  }

  private ConsumerBuilder<byte[]> sharedConsumer(String topic) {
    ConsumerBuilder<byte[]> builder =
        client
            .newConsumer()
            .topic(topic)
            .subscriptionName(Broker.SUBSCRIPTION)
            .subscriptionType(SubscriptionType.Shared);
    return usage.acknowledgesSooner
        ? builder.maxAcknowledgmentGroupSize(ACKNOWLEDGED_ENTRIES)
        : builder;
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
    space.release(1 << 24); // The client waits for its listeners.
    try (client) {
      workers.forEach(PulsarWorkers::stop);
    }
  }

  private record ProducerSender(Producer<byte[]> producer, Usage usage) implements Sender {
    @Override
    public CompletableFuture<Boolean> sendAsync(int number) {
      return usage.keepIfWanted(message(number).sendAsync()).handle((id, e) -> e == null);
    }

    /** Unlike {@code sendAsync}, this does not wait for further messages of a batch. */
    @Override
    public boolean send(int number) {
      try {
        message(number).send();
        return true;
      } catch (PulsarClientException e) {
        return false;
      }
    }

    private TypedMessageBuilder<byte[]> message(int number) {
      TypedMessageBuilder<byte[]> message = producer.newMessage().value(usage.payload(number));
      String key = usage.key(number);
      return key == null ? message : message.key(key);
    }
  }
}
