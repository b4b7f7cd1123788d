package io.floatvalve.benchmarks.library;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.Delivery;
import com.rabbitmq.client.impl.ForgivingExceptionHandler;
import io.floatvalve.benchmarks.Progress;
import java.io.IOException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeoutException;

/**
 * Relays that are written by hand on amqp-client. They publish on a connection of their own, so
 * that the broker's flow control does not hold up their acknowledgements.
 */
final class RabbitRelays {
  private static final int WAITING_PREFETCH = 250; // the default of spring-rabbit
  private static final int PIPELINED_PREFETCH = 5_000;

  // The client's own pool has only one thread for each processor.
  private final ExecutorService threads = Executors.newFixedThreadPool(Library.RELAY_CONSUMERS);
  private final Connection consuming;
  private final Connection publishing;
  private volatile boolean closing;

  RabbitRelays(ConnectionFactory factory) throws IOException, TimeoutException {
    factory.setAutomaticRecoveryEnabled(false); // It would number the publishes from 1 again.
    // The default handler closes the channel, which deadlocks if a confirm listener has thrown.
    factory.setExceptionHandler(
        new ForgivingExceptionHandler() {
          @Override
          protected void log(String message, Throwable e) {
            if (!closing) {
              super.log(message, e);
            }
          }
        });
    consuming = factory.newConnection(threads);
    publishing = factory.newConnection();
  }

  /** Starts one consumer that waits for each confirm. */
  void startWaiting(String from, String to, Progress confirmed) throws IOException {
    Channel in = consuming.createChannel();
    Channel out = openOutput();
    in.basicQos(WAITING_PREFETCH);
    in.basicConsume(
        from,
        (consumer, delivery) -> {
          try {
            publish(out, to, delivery);
            out.waitForConfirmsOrDie(Library.CLOSE_SECONDS * 1_000L);
            confirmed.countMessage();
            in.basicAck(delivery.getEnvelope().getDeliveryTag(), false);
          } catch (InterruptedException | TimeoutException e) {
            throw new IOException("The message was not confirmed", e);
          }
        },
        consumer -> {});
  }

  /**
   * Both channels number their messages from 1, and each delivery is published once. So a confirm
   * has the delivery tag of its input, and a confirm of many messages becomes one acknowledgement.
   */
  void startPipelined(String from, String to, Progress confirmed) throws IOException {
    Channel in = consuming.createChannel();
    Channel out = openOutput();
    out.addConfirmListener(
        (tag, multiple) -> {
          while (confirmed.done() < tag) { // One queue confirms in order.
            confirmed.countMessage();
          }
          in.basicAck(tag, multiple);
        },
        (tag, multiple) -> in.basicNack(tag, multiple, true));
    in.basicQos(PIPELINED_PREFETCH);
    in.basicConsume(from, (consumer, delivery) -> publish(out, to, delivery), consumer -> {});
  }

  /** A returned message is confirmed too, so the relay must stop before it acknowledges it. */
  private Channel openOutput() throws IOException {
    Channel out = publishing.createChannel();
    out.confirmSelect();
    out.addReturnListener(returned -> consuming.abort());
    return out;
  }

  private static void publish(Channel out, String queue, Delivery delivery) throws IOException {
    out.basicPublish("", queue, true, delivery.getProperties(), delivery.getBody());
  }

  void close() {
    closing = true;
    consuming.abort();
    publishing.abort();
    threads.shutdownNow();
  }
}
