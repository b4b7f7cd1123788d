package io.floatvalve.benchmarks.compare;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.ShutdownSignalException;
import io.floatvalve.benchmarks.broker.Address;
import io.floatvalve.benchmarks.broker.ConfirmingChannel;
import java.io.IOException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;

/** amqp-client with confirms, its automatic recovery, and a pool of threads for the handlers. */
final class AmqpClientLibrary implements Library {
  private static final int PREFETCH = 250;

  private final Row row;
  private final Connection connection;
  private final ExecutorService handlers = Executors.newFixedThreadPool(HANDLERS);

  AmqpClientLibrary(Row row, Address address) throws Exception {
    this.row = row;
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(address.url());
    connection = factory.newConnection();
  }

  @Override
  public Sender openSender(String queue) throws IOException {
    ConfirmingChannel channel = new ConfirmingChannel(connection, queue);
    return number -> channel.publish(row.key(number), row.payload(number));
  }

  @Override
  public void startConsumer(String queue, Handler handler) throws IOException {
    Channel channel = connection.createChannel();
    channel.basicQos(PREFETCH);
    channel.basicConsume(
        queue,
        false,
        (tag, delivery) ->
            handlers.execute(
                () ->
                    settle(
                        channel,
                        delivery.getEnvelope().getDeliveryTag(),
                        handler.succeeds(delivery.getBody()))),
        tag -> {});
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
    handlers.shutdown();
    try {
      boolean unused = handlers.awaitTermination(30, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    connection.abort();
  }
}
