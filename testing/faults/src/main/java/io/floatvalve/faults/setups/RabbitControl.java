package io.floatvalve.faults.setups;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.Delivery;
import com.rabbitmq.client.ShutdownSignalException;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.ledger.Messages;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.stream.Stream;

/**
 * Does the ordered work of an episode with amqp-client, on a second queue under the same policy. It
 * restarts with the application, and never subscribes again after a consumer timeout.
 */
final class RabbitControl {
  static final String QUEUE = "orders.plain";

  private final Connection connection;
  private final RabbitWorkload workload;
  private final boolean mayDeadLetter;
  private final Ledger ledger;
  private final AtomicIntegerArray attempts;
  private final Channel publishing;
  private Channel consuming;
  private List<ExecutorService> keys = List.of();

  RabbitControl(Connection connection, RabbitWorkload workload, RabbitSetup setup, Ledger ledger)
      throws IOException {
    this.connection = connection;
    this.workload = workload;
    this.ledger = ledger;
    mayDeadLetter = setup.permissions() != RabbitSetup.Permissions.NO_DEFAULT_EXCHANGE;
    attempts = new AtomicIntegerArray(workload.messages());
    publishing = connection.createChannel();
    consuming = subscribe();
  }

  void publish(int number) throws IOException {
    publishing.basicPublish("", QUEUE, new AMQP.BasicProperties(), Messages.payload(number));
  }

  void restart() throws IOException {
    stop();
    consuming = subscribe();
  }

  void stop() throws IOException {
    consuming.abort();
    keys.forEach(ExecutorService::shutdownNow);
  }

  private Channel subscribe() throws IOException {
    List<ExecutorService> threads =
        Stream.generate(Executors::newSingleThreadExecutor).limit(workload.keys()).toList();
    keys = threads;
    Channel channel = connection.createChannel();
    channel.queueDeclare(QUEUE, true, false, false, Map.of("x-queue-type", "quorum"));
    channel.basicQos(workload.plainPrefetch());
    channel.basicConsume(
        QUEUE,
        (tag, got) ->
            threads
                .get(Messages.number(got.getBody()) % threads.size())
                .execute(() -> handle(channel, got)),
        tag -> {});
    return channel;
  }

  private void handle(Channel channel, Delivery got) {
    try {
      if (channel.isOpen()) {
        if (!workload.handlePlainly(Messages.number(got.getBody()), attempts) && !mayDeadLetter) {
          Thread.sleep(Long.MAX_VALUE); // the message and its key wait for the next restart
        }
        channel.basicAck(got.getEnvelope().getDeliveryTag(), false);
      }
    } catch (IOException | InterruptedException | ShutdownSignalException e) {
      ledger.count("unfinished calls of the control");
    }
  }
}
