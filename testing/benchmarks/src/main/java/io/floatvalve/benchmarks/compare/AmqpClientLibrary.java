package io.floatvalve.benchmarks.compare;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.ShutdownSignalException;
import io.floatvalve.benchmarks.broker.Address;
import io.floatvalve.benchmarks.broker.ConfirmingChannel;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** amqp-client with confirms, its automatic recovery, and a pool of threads for the handlers. */
final class AmqpClientLibrary implements Library {
  private final Row row;
  private final Connection connection;
  private final PlainHandlers handlers;
  private final List<ConfirmingChannel> senders = new ArrayList<>();

  AmqpClientLibrary(Row row, Address address) throws Exception {
    this.row = row;
    handlers = new PlainHandlers(row);
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(address.url());
    connection = factory.newConnection();
  }

  @Override
  public Sender openSender(String queue) throws IOException {
    ConfirmingChannel channel = new ConfirmingChannel(connection, queue);
    senders.add(channel);
    return number -> channel.publish(row.key(number), row.payload(number));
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
  public void startIdleConsumer(String queue) throws IOException {
    startConsumer(queue, numbers -> {});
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
    connection.abort();
  }
}
