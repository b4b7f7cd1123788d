package io.floatvalve.benchmarks.library;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.DefaultConsumer;
import com.rabbitmq.client.Envelope;
import com.rabbitmq.client.ShutdownSignalException;
import io.floatvalve.benchmarks.Progress;
import io.floatvalve.benchmarks.broker.Address;
import io.floatvalve.benchmarks.broker.ConfirmingChannel;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * RabbitMQ's Java client. For a fair comparison of top speeds, it publishes as Floatvalve does:
 * with the mandatory flag, a header that identifies a returned message, and a future for each
 * message. It acknowledges several messages together. As a service, it has automatic recovery and a
 * pool of threads for the handlers.
 */
public final class PlainRabbit implements Library {
  private final Usage usage;
  private final ConnectionFactory factory = new ConnectionFactory();
  private final Connection connection;
  private final PlainHandlers handlers;
  private final List<ConfirmingChannel> senders = new ArrayList<>();
  private @Nullable RabbitRelays relays;

  PlainRabbit(Address address, Usage usage) throws Exception {
    this.usage = usage;
    handlers =
        new PlainHandlers(usage, usage.workers > 0 ? usage.workers : usage.consuming.handlers);
    factory.setUri(address.url());
    connection = factory.newConnection();
  }

  @Override
  public void publish(String queue, byte[] payload, Progress progress) throws Exception {
    try (Channel channel = connection.createChannel()) {
      channel.rpc(new AMQP.Confirm.Select.Builder().build());
      Unconfirmed unconfirmed = new Unconfirmed();
      channel.addConfirmListener(
          (tag, multiple) -> unconfirmed.completeFutures(tag, multiple, true),
          (tag, multiple) -> unconfirmed.completeFutures(tag, multiple, false));
      for (int i = 0; i < progress.total(); i++) {
        long tag = i + 1L;
        var unused =
            unconfirmed
                .add(tag)
                .thenAccept(
                    confirmed -> {
                      if (confirmed) {
                        progress.countMessage();
                      }
                    });
        var properties =
            new AMQP.BasicProperties.Builder()
                .deliveryMode(2)
                .headers(Map.of("x-sequence", tag))
                .build();
        channel.basicPublish("", queue, true, properties, payload);
      }
      progress.awaitAllMessages();
    }
  }

  @Override
  public void consume(String queue, Progress progress) throws Exception {
    try (Channel channel = connection.createChannel()) {
      channel.basicQos(PREFETCH);
      channel.basicConsume(
          queue,
          false,
          new DefaultConsumer(channel) {
            @Override
            public void handleDelivery(
                String consumer, Envelope envelope, AMQP.BasicProperties properties, byte[] body)
                throws IOException {
              long tag = envelope.getDeliveryTag();
              if (tag % (PREFETCH / 4) == 0 || tag == progress.total()) {
                channel.basicAck(tag, true);
              }
              progress.countMessage();
            }
          });
      progress.awaitAllMessages();
    }
  }

  @Override
  public Sender openSender(String queue) throws IOException {
    ConfirmingChannel channel = new ConfirmingChannel(connection, queue);
    senders.add(channel);
    return number -> usage.keepIfWanted(channel.publish(usage.key(number), usage.payload(number)));
  }

  @Override
  public void startConsumer(String queue, Handler handler) throws IOException {
    Channel channel = connection.createChannel();
    channel.basicQos(handlers.prefetch());
    channel.basicConsume(
        queue,
        false,
        (tag, delivery) ->
            handlers.submit(
                handler,
                delivery.getBody(),
                succeeded -> settle(channel, delivery.getEnvelope().getDeliveryTag(), succeeded)),
        tag -> {});
  }

  @Override
  public void listen(String queue, IntConsumer handler) throws IOException {
    Channel channel = connection.createChannel();
    channel.basicQos(250);
    channel.basicConsume(
        queue,
        (tag, delivery) -> {
          handler.accept(Payloads.numberOf(delivery.getBody()));
          channel.basicAck(delivery.getEnvelope().getDeliveryTag(), false);
        },
        tag -> {});
  }

  @Override
  public void relay(String from, String to, Progress confirmed) throws Exception {
    relays = new RabbitRelays(factory.clone());
    for (int i = 0; i < RELAY_CONSUMERS; i++) {
      relays.startWaiting(from, to, confirmed);
    }
  }

  @Override
  public void relayPipelined(String from, String to, Progress confirmed) throws Exception {
    relays = new RabbitRelays(factory.clone());
    relays.startPipelined(from, to, confirmed);
  }

  @Override
  public Requester openRequester(String queue) throws IOException {
    return new PlainRequester(connection, queue);
  }

  private static void settle(Channel channel, long tag, boolean succeeded) {
    try {
      if (succeeded) {
        channel.basicAck(tag, false);
      } else {
        channel.basicReject(tag, true);
      }
    } catch (IOException | ShutdownSignalException e) {
      // The connection is lost, so the broker delivers the message again.
    }
  }

  @Override
  public void close() {
    handlers.close();
    senders.forEach(each -> each.flush(CLOSE_SECONDS));
    if (relays != null) {
      relays.close();
    }
    connection.abort();
  }

  /** The futures of unconfirmed messages, by delivery tag. */
  private static final class Unconfirmed {
    private static final int WINDOW = 10_000; // so high that only the broker slows the publisher
    private static final int MASK = Integer.highestOneBit(4 * WINDOW) - 1;

    private final Semaphore room = new Semaphore(WINDOW);
    private final Object lock = new Object();
    // Guarded by lock. Longer than the limit on unconfirmed messages, because confirms can arrive
    // out of order.
    private final @Nullable CompletableFuture<Boolean>[] ring;
    private long oldest = 1; // guarded by lock

    @SuppressWarnings({"unchecked", "rawtypes"}) // an array of a generic type
    Unconfirmed() {
      ring = new CompletableFuture[MASK + 1];
    }

    CompletableFuture<Boolean> add(long tag) throws InterruptedException {
      room.acquire();
      CompletableFuture<Boolean> future = new CompletableFuture<>();
      synchronized (lock) {
        ring[(int) tag & MASK] = future;
      }
      return future;
    }

    void completeFutures(long tag, boolean multiple, boolean confirmed) {
      int completed = 0;
      synchronized (lock) {
        for (long each = multiple ? oldest : tag; each <= tag; each++) {
          CompletableFuture<Boolean> future = ring[(int) each & MASK];
          if (future != null) {
            ring[(int) each & MASK] = null;
            completed++;
            future.complete(confirmed);
          }
        }
        if (multiple) {
          oldest = Math.max(oldest, tag + 1);
        }
      }
      room.release(completed);
    }
  }
}
