package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.Delivery;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;

/** A channel of RabbitMQ's client that receives numbered messages, and acknowledges none itself. */
final class PlainQuorumConsumer implements AutoCloseable {
  final Channel channel;
  final Queue<Delivery> received = new ConcurrentLinkedQueue<>();
  private final Connection connection;
  private final String queue;

  PlainQuorumConsumer(RabbitNode node, String queue) throws Exception {
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(node.uri());
    factory.setAutomaticRecoveryEnabled(false);
    this.connection = factory.newConnection();
    this.channel = connection.createChannel();
    this.queue = queue;
  }

  /** Receives the first messages of a queue, and returns when the queue has them again. */
  static List<Integer> read(ConsumerFixture fixture, String queue, int count) throws Exception {
    long ready = countReady(fixture, queue);
    List<Integer> numbers;
    try (var consumer = new PlainQuorumConsumer(fixture.node, queue)) {
      numbers = consumer.subscribe("reader", count, 0).await(count);
    }
    eventually().until(() -> fixture.ready(queue) == ready);
    return numbers;
  }

  static List<Integer> readAll(ConsumerFixture fixture, String queue) throws Exception {
    return read(fixture, queue, (int) countReady(fixture, queue));
  }

  /** A busy queue reports 0 if it cannot count its messages in 250 ms. */
  private static long countReady(ConsumerFixture fixture, String queue) {
    return eventually().until(() -> fixture.ready(queue), ready -> ready > 0);
  }

  PlainQuorumConsumer subscribe(String tag, int prefetch, int priority) throws IOException {
    channel.basicQos(prefetch);
    channel.basicConsume(
        queue,
        false,
        tag,
        false,
        false,
        Map.of("x-priority", priority),
        (any, message) -> received.add(message),
        any -> {});
    return this;
  }

  /** Returns all numbers so far, as soon as there are this many. */
  List<Integer> await(int count) {
    eventually().until(() -> received.size() >= count);
    return received.stream()
        .map(each -> Integer.valueOf(ConsumerFixture.text(each.getBody())))
        .toList();
  }

  void abort() {
    connection.abort();
  }

  /** Suspends the queue's member on this node, and returns at once. */
  static void stall(RabbitNode node, String queue, int millis) {
    node.eval(
        """
        Member = whereis(list_to_atom("%%2F_%s")),
        sys:suspend(Member),
        spawn(timer, apply_after, [%d, sys, resume, [Member]]).
        """
            .formatted(queue, millis));
  }

  @Override
  public void close() throws IOException {
    connection.close();
  }
}
