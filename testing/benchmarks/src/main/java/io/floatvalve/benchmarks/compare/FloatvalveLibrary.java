package io.floatvalve.benchmarks.compare;

import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.MessageHandler;
import io.floatvalve.Messaging;
import io.floatvalve.PublishException;
import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import io.floatvalve.PullConsumer;
import io.floatvalve.benchmarks.broker.Address;
import io.floatvalve.benchmarks.broker.Broker;
import java.io.IOException;
import java.net.ConnectException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;

/** Floatvalve with its defaults. This class also runs on releases, so it uses only their API. */
final class FloatvalveLibrary implements Library {
  private final QueueNames names;
  private final Row row;
  private final Messaging messaging;
  private final List<CompletableFuture<Void>> pollers = new ArrayList<>();
  private volatile boolean closing;

  FloatvalveLibrary(Row row, QueueNames names, Address address) {
    this.names = names;
    this.row = row;
    messaging = address.connect();
  }

  @Override
  public Sender openSender(String queue) {
    return new PublisherSender(
        messaging
            .publisher(queue, new NumberCodec(row))
            .blockIfQueueFull(row.blocksIfQueueFull)
            .open());
  }

  @Override
  public void startConsumer(String queue, Handler handler) {
    ConsumerBuilder<Integer> builder =
        messaging.consumer(queue, new NumberCodec(row)).subscription(Broker.SUBSCRIPTION);
    if (row.hasDeadLetters) {
      builder.deadLetter(names.deadLetters());
    }
    if (row.has(Row.Trouble.HANDLER_OUTAGE)
        || (row.has(Row.Trouble.OUTAGE_UNTIL_LAST_START) && row.restarts > 0)) {
      builder.backOffOn(ConnectException.class);
    }
    MessageHandler<Integer> single = delivery -> handler.handle(List.of(delivery.value()));
    switch (row.consuming) {
      case NONE -> throw new IllegalStateException(row.name + " has no consumer");
      case UNORDERED -> builder.start(single);
      case ORDERED -> builder.ordered().start(single);
      case BY_KEY -> builder.orderedBy(Message::key).start(single);
      case BATCHES ->
          builder.startBatch(
              row.batchSize,
              row.batchWait,
              batch -> handler.handle(batch.stream().map(Delivery::value).toList()));
      case PULL -> {
        PullConsumer<Integer> consumer = builder.pull();
        pollers.add(
            CompletableFuture.runAsync(
                () -> poll(consumer, handler), task -> new Thread(task, "poller").start()));
      }
    }
  }

  @Override
  public void startIdleConsumer(String queue) {
    messaging.consumer(queue).subscription(Broker.SUBSCRIPTION).start(delivery -> {});
  }

  private void poll(PullConsumer<Integer> consumer, Handler handler) {
    try {
      while (!closing) {
        List<Delivery<Integer>> batch = Batches.collect(row, consumer::poll, () -> !closing);
        if (batch.isEmpty()) {
          continue;
        }
        try {
          handler.handle(batch.stream().map(Delivery::value).toList());
          batch.forEach(Delivery::ack);
        } catch (IOException e) {
          batch.forEach(Delivery::retry);
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  @Override
  public void close() {
    closing = true;
    pollers.forEach(CompletableFuture::join);
    messaging.close();
  }

  private record NumberCodec(Row row) implements Codec<Integer> {
    @Override
    public Message encode(Integer number) {
      Message.Builder message = Message.builder(row.payload(number));
      String key = row.key(number);
      return (key == null ? message : message.key(key)).build();
    }

    @Override
    public Integer decode(Message message) {
      return Row.numberOf(message.payload());
    }
  }

  private record PublisherSender(Publisher<Integer> publisher) implements Sender {
    @Override
    public CompletableFuture<Boolean> sendAsync(int number) {
      return publisher.publishAsync(number).thenApply(PublishOutcome.Confirmed.class::isInstance);
    }

    @Override
    public boolean send(int number) {
      try {
        publisher.publish(number);
        return true;
      } catch (PublishException e) {
        return false;
      }
    }

    @Override
    public Set<Integer> sendAll(List<Integer> numbers) {
      try {
        publisher.publishAll(numbers);
        return Set.of();
      } catch (PublishException e) {
        return e.unconfirmed().stream()
            .map(each -> Row.numberOf(each.message().payload()))
            .collect(Collectors.toSet());
      }
    }
  }
}
