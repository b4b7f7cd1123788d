package io.floatvalve.benchmarks;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.DefaultConsumer;
import com.rabbitmq.client.Envelope;
import java.io.IOException;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/**
 * RabbitMQ's Java client. For a fair comparison, it publishes as Floatvalve does: with the
 * mandatory flag, a header that identifies a returned message, and a future for each message. It
 * acknowledges several messages together.
 */
final class PlainRabbit implements Client {
  private final Connection connection;

  PlainRabbit(String uri) throws Exception {
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(uri);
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
        int message = i;
        long tag = i + 1L;
        progress.awaitPlannedTime(i);
        var unused =
            unconfirmed
                .add(tag)
                .thenAccept(
                    confirmed -> {
                      if (confirmed) {
                        progress.countMessage(message);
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
      channel.basicQos(WINDOW);
      channel.basicConsume(
          queue,
          false,
          new DefaultConsumer(channel) {
            @Override
            public void handleDelivery(
                String consumer, Envelope envelope, AMQP.BasicProperties properties, byte[] body)
                throws IOException {
              long tag = envelope.getDeliveryTag();
              if (tag % (WINDOW / 4) == 0 || tag == progress.total()) {
                channel.basicAck(tag, true);
              }
              progress.countMessage((int) tag);
            }
          });
      progress.awaitAllMessages();
    }
  }

  @Override
  public void close() {
    connection.abort();
  }

  /** The futures of unconfirmed messages, by delivery tag. */
  private static final class Unconfirmed {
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
