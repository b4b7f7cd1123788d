package io.floatvalve.benchmarks;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.MessageProperties;
import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import io.floatvalve.rabbitmq.RabbitMessaging;
import java.net.URI;
import java.util.List;
import java.util.Map;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;
import org.springframework.amqp.rabbit.core.RabbitTemplate;

/** Compares ways to publish many messages to RabbitMQ. */
final class RabbitBulk implements AutoCloseable {
  private static final int BYTES = 1_024;
  private static final int LIST = 20_000;
  private static final int LARGE_BYTES = 200 * 1_024;
  private static final int LARGE_LIST = 200;
  private static final long TIMEOUT_MILLIS = 60_000;

  private final Connection connection;
  private final CachingConnectionFactory springConnections;
  private final RabbitMessaging messaging;
  private final WaitingThreads threads = new WaitingThreads();
  private final BulkOptions options;
  private int queues;

  RabbitBulk(String uri, BulkOptions options) throws Exception {
    this.options = options;
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(uri);
    connection = factory.newConnection();
    springConnections = new CachingConnectionFactory(URI.create(uri));
    springConnections.setPublisherConfirmType(CachingConnectionFactory.ConfirmType.SIMPLE);
    messaging = RabbitMessaging.create(uri);
  }

  void measure(Report report) throws Exception {
    measureLists(report, "20,000 × 1 KB", "quorum", LIST, BYTES);
    measureLists(report, "200 × 200 KB", "classic", LARGE_LIST, LARGE_BYTES);
    if (options.extraCases()) {
      measureLists(report, "20,000 × 1 KB", "classic", LIST, BYTES);
      options.measure(
          report,
          "RabbitMQ: `publish` of 1 KB from one thread, classic queue",
          new Comparison<BulkSender>("amqp-client", plain()).add("Floatvalve", this::publishEach),
          sender -> run(sender, "classic", 1, BYTES));
    }
    options.measure(
        report,
        "RabbitMQ: `publish` of 1 KB from 64 threads, classic queue",
        new Comparison<BulkSender>("amqp-client, a channel each", threads.onAll(plain()))
            .add("spring-rabbit `invoke`, a channel each", threads.onAll(spring()))
            .add("Floatvalve", this::publishOnAllThreads),
        sender -> run(sender, "classic", 1, BYTES));
  }

  private void measureLists(Report report, String what, String type, int length, int bytes)
      throws Exception {
    Comparison<BulkSender> comparison =
        new Comparison<BulkSender>("amqp-client, no window", plain())
            .add("spring-rabbit `invoke`, no window", spring())
            .add("Floatvalve", this::publishAll);
    if (bytes == LARGE_BYTES) {
      comparison.add("Floatvalve, `Message.of` without a copy", this::publishWithoutCopy);
    }
    options.measure(
        report,
        "RabbitMQ: `publishAll` of " + what + ", " + type + " queue",
        comparison,
        sender -> run(sender, type, length, bytes));
  }

  private Progress run(BulkSender sender, String type, int listLength, int bytes) throws Exception {
    String queue = "bulk-" + queues++;
    try (Channel channel = connection.createChannel()) {
      channel.queueDeclare(queue, true, false, false, Map.of("x-queue-type", type));
      Progress progress = options.run(sender, queue, listLength, bytes);
      channel.queueDelete(queue);
      return progress;
    }
  }

  private BulkSender plain() {
    return (queue, lists) -> {
      try (Channel channel = connection.createChannel()) {
        channel.confirmSelect();
        for (List<byte[]> list : lists) {
          for (byte[] payload : list) {
            channel.basicPublish(
                "", queue, true, MessageProperties.MINIMAL_PERSISTENT_BASIC, payload);
          }
          channel.waitForConfirmsOrDie(TIMEOUT_MILLIS);
        }
      }
    };
  }

  private BulkSender spring() {
    RabbitTemplate template = new RabbitTemplate(springConnections);
    return (queue, lists) ->
        template.invoke(
            operations -> {
              for (List<byte[]> list : lists) {
                for (byte[] payload : list) {
                  operations.convertAndSend("", queue, payload);
                }
                operations.waitForConfirmsOrDie(TIMEOUT_MILLIS);
              }
              return queue;
            });
  }

  private void publishAll(String queue, Iterable<List<byte[]>> lists) {
    try (Publisher<byte[]> publisher = messaging.publisher(queue).open()) {
      lists.forEach(publisher::publishAll);
    }
  }

  private void publishWithoutCopy(String queue, Iterable<List<byte[]>> lists) {
    try (Publisher<byte[]> publisher = messaging.publisher(queue).open()) {
      for (List<byte[]> list : lists) {
        var outcomes = list.stream().map(each -> publisher.publishAsync(Message.of(each))).toList();
        if (!outcomes.stream().allMatch(each -> each.join() instanceof PublishOutcome.Confirmed)) {
          throw new IllegalStateException("a message was not confirmed");
        }
      }
    }
  }

  private void publishEach(String queue, Iterable<List<byte[]>> lists) {
    try (Publisher<byte[]> publisher = messaging.publisher(queue).open()) {
      lists.forEach(list -> list.forEach(publisher::publish));
    }
  }

  private void publishOnAllThreads(String queue, Iterable<List<byte[]>> lists) throws Exception {
    try (Publisher<byte[]> publisher = messaging.publisher(queue).open()) {
      threads
          .onAll((same, own) -> own.forEach(list -> list.forEach(publisher::publish)))
          .publish(queue, lists);
    }
  }

  @Override
  public void close() {
    threads.close();
    messaging.close();
    springConnections.destroy();
    connection.abort();
  }
}
