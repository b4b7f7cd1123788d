package io.floatvalve.faults.setups;

import static io.floatvalve.faults.broker.RabbitBroker.headers;
import static io.floatvalve.faults.setups.RabbitSetup.DEAD;
import static io.floatvalve.faults.setups.RabbitSetup.DROPPED;
import static io.floatvalve.faults.setups.RabbitSetup.RETRY;
import static io.floatvalve.faults.setups.RabbitSetup.SOURCE;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.Delivery;
import com.rabbitmq.client.ShutdownSignalException;
import io.floatvalve.faults.broker.RabbitBroker;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.ledger.Messages;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Pattern;

/** The amqp-client of an episode. No fault and no missing permission affects it. */
final class RabbitPlainClient implements AutoCloseable {
  /** The dead-letter queue of the plain client, under the same policy. */
  private static final String CONTROL = "orders.control";

  private static final Duration HANDLING = Duration.ofMillis(100);

  private static final Pattern QUEUE_IS_GONE = Pattern.compile("NOT_FOUND|\\{shutdown,\\s*delete}");

  private final ConnectionFactory factory;
  private final Connection connection;
  private final List<Connection> readers = new ArrayList<>();
  private final Ledger ledger;
  private final List<RabbitDrop> drops = new CopyOnWriteArrayList<>();
  private final Set<Integer> deadLetters = ConcurrentHashMap.newKeySet();
  private final ExecutorService threads = Executors.newCachedThreadPool();
  private volatile boolean draining;
  private volatile long lastFoundNanos;
  private volatile boolean controlExpired;

  RabbitPlainClient(RabbitNode node, String virtualHost, Ledger ledger) throws Exception {
    this.ledger = ledger;
    factory = RabbitBroker.plainClient(node);
    factory.setVirtualHost(virtualHost);
    connection = factory.newConnection(threads);
  }

  void declareQueues(RabbitSetup setup) throws IOException {
    Channel channel = connection.createChannel();
    channel.queueDeclare(DROPPED, false, true, false, Map.of());
    channel.queueBind(DROPPED, "amq.fanout", "");
    channel.basicConsume(
        DROPPED, true, (tag, got) -> dropped(got.getBody(), got.getProperties()), tag -> {});
    Map<String, Object> arguments = new HashMap<>(Map.of("x-queue-type", setup.queueType()));
    if (setup.deadLettersExpireUnrenewed()) {
      channel.queueDeclare(CONTROL, true, false, false, arguments);
      Channel control = connection.createChannel();
      control.addReturnListener(returned -> controlExpired = true);
      threads.execute(() -> publishDeadLetters(control));
    }
    if (setup.failureQueuesExist()) {
      channel.queueDeclare(RETRY, true, false, false, arguments);
      channel.queueDeclare(DEAD, true, false, false, arguments);
    }
    if (setup.singleActive()) {
      arguments.put("x-single-active-consumer", true);
    }
    if (setup.plainDeclares()) {
      channel.queueDeclare(SOURCE, true, false, false, arguments);
    }
  }

  private void publishDeadLetters(Channel control) {
    try {
      while (!controlExpired) {
        control.basicPublish("", CONTROL, true, null, new byte[0]);
        LockSupport.parkNanos(5 * HANDLING.toNanos());
      }
    } catch (IOException | ShutdownSignalException e) {
      ledger.count("ends with " + CONTROL);
    }
  }

  /** Returns whether the broker has deleted the queue to which this client kept publishing. */
  boolean hasLostItsDeadLetters() {
    return controlExpired;
  }

  private void dropped(byte[] payload, AMQP.BasicProperties properties) {
    if (Messages.number(payload) < 0) {
      return; // from the control
    }
    drops.add(
        new RabbitDrop(
            Messages.number(payload),
            String.valueOf(headers(properties).get("x-first-death-queue")),
            String.valueOf(headers(properties).get("x-first-death-reason")),
            System.nanoTime()));
  }

  List<RabbitDrop> drops() {
    return drops.stream().filter(drop -> !drop.queue().equals(RabbitControl.QUEUE)).toList();
  }

  RabbitControl startControl(RabbitWorkload workload, RabbitSetup setup) throws IOException {
    return new RabbitControl(connection, workload, setup, ledger);
  }

  /** Returns whether the control has lost the same message for the same reason. */
  boolean hasLostToo(RabbitDrop ours) {
    return drops.stream()
        .anyMatch(
            drop ->
                drop.queue().equals(RabbitControl.QUEUE)
                    && drop.number() == ours.number()
                    && drop.reason().equals(ours.reason()));
  }

  /** Starts a consumer of the source that never fails. */
  void consumeBeside() throws IOException {
    Channel channel = connection.createChannel();
    channel.basicQos(2);
    channel.basicConsume(
        SOURCE,
        (tag, got) -> {
          LockSupport.parkNanos(draining ? 0 : HANDLING.toNanos());
          ledger.found("a plain consumer", got.getBody(), headers(got.getProperties()));
          channel.basicAck(got.getEnvelope().getDeliveryTag(), false);
        },
        tag -> {});
  }

  /** Starts to record all messages of a queue, if it exists. */
  void drain(String queue) throws IOException, TimeoutException {
    draining = true;
    // The broker closes the whole connection if a quorum queue expires at this moment.
    Connection reader = factory.newConnection(threads);
    readers.add(reader);
    try {
      reader.createChannel().basicConsume(queue, true, (tag, got) -> found(queue, got), tag -> {});
    } catch (IOException e) {
      if (!QUEUE_IS_GONE.matcher(String.valueOf(e.getCause())).find()) {
        throw e;
      }
      ledger.count("ends without " + queue);
    }
    lastFoundNanos = System.nanoTime();
  }

  /** Returns the messages that {@link #drain} has found in the dead-letter queue. */
  Set<Integer> deadLetters() {
    return deadLetters;
  }

  private void found(String queue, Delivery got) {
    if (queue.equals(DEAD)) {
      deadLetters.add(Messages.number(got.getBody()));
    }
    ledger.found(queue, got.getBody(), headers(got.getProperties()));
    lastFoundNanos = System.nanoTime();
  }

  /** Returns whether the drained queues have delivered nothing for a second. */
  boolean hasDrained() {
    return System.nanoTime() - lastFoundNanos > TimeUnit.SECONDS.toNanos(1);
  }

  @Override
  public void close() {
    readers.forEach(each -> each.abort(10_000));
    connection.abort(10_000);
    threads.shutdown();
  }
}
