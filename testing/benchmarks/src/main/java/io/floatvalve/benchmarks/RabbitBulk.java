package io.floatvalve.benchmarks;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.MessageProperties;
import io.floatvalve.Publisher;
import io.floatvalve.rabbitmq.RabbitMessaging;
import java.net.URI;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;
import org.springframework.amqp.rabbit.core.RabbitTemplate;

/** Compares ways to publish many messages of 1 KB to RabbitMQ. */
final class RabbitBulk implements AutoCloseable {
  private static final int BYTES = 1_024;
  private static final int LIST = 20_000;
  private static final int THREADS = 64;
  private static final long TIMEOUT_MILLIS = 60_000;

  private final Connection connection;
  private final CachingConnectionFactory springConnections;
  private final RabbitMessaging messaging;
  private final ExecutorService threads = Executors.newFixedThreadPool(THREADS);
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
    for (String type : List.of("classic", "quorum")) {
      options.measure(
          report,
          "RabbitMQ: `publishAll` of 20,000 × 1 KB, " + type + " queue",
          new Comparison<BulkSender>("amqp-client, no window", plain(LIST))
              .add("amqp-client, no window, one header", plainWithHeader())
              .add("amqp-client, waits each 1,000", plain(Client.WINDOW))
              .add("spring-rabbit `invoke`, no window", spring(LIST))
              .add("spring-rabbit `invoke`, waits each 1,000", spring(Client.WINDOW))
              .add("Floatvalve", this::publishAll),
          sender -> run(sender, type, LIST));
    }
    options.measure(
        report,
        "RabbitMQ: `publish` of 1 KB from 64 threads, classic queue",
        new Comparison<BulkSender>("amqp-client, a channel each", onAllThreads(plain(1)))
            .add("spring-rabbit `invoke`, a channel each", onAllThreads(spring(1)))
            .add("Floatvalve", this::publishOnAllThreads),
        sender -> run(sender, "classic", 1));
  }

  private Progress run(BulkSender sender, String type, int listLength) throws Exception {
    String queue = "bulk-" + queues++;
    try (Channel channel = connection.createChannel()) {
      channel.queueDeclare(queue, true, false, false, Map.of("x-queue-type", type));
      Progress progress = options.run(sender, queue, listLength, BYTES);
      channel.queueDelete(queue);
      return progress;
    }
  }

  private BulkSender plain(int waitEach) {
    return plain(waitEach, MessageProperties.MINIMAL_PERSISTENT_BASIC);
  }

  /** Adds a header like the one by which Floatvalve recognises a returned message. */
  private BulkSender plainWithHeader() {
    return plain(
        LIST,
        MessageProperties.MINIMAL_PERSISTENT_BASIC
            .builder()
            .headers(Map.of("x-publish-attempt", new byte[16]))
            .build());
  }

  private BulkSender plain(int waitEach, BasicProperties properties) {
    return (queue, lists) -> {
      try (Channel channel = connection.createChannel()) {
        channel.confirmSelect();
        for (List<byte[]> list : lists) {
          for (int i = 1; i <= list.size(); i++) {
            channel.basicPublish("", queue, true, properties, list.get(i - 1));
            if (i % waitEach == 0) {
              channel.waitForConfirmsOrDie(TIMEOUT_MILLIS);
            }
          }
        }
      }
    };
  }

  private BulkSender spring(int waitEach) {
    RabbitTemplate template = new RabbitTemplate(springConnections);
    return (queue, lists) ->
        template.invoke(
            operations -> {
              for (List<byte[]> list : lists) {
                for (int i = 1; i <= list.size(); i++) {
                  operations.convertAndSend("", queue, list.get(i - 1));
                  if (i % waitEach == 0) {
                    operations.waitForConfirmsOrDie(TIMEOUT_MILLIS);
                  }
                }
              }
              return queue;
            });
  }

  private void publishAll(String queue, Iterable<List<byte[]>> lists) {
    try (Publisher<byte[]> publisher = messaging.publisher(queue).open()) {
      lists.forEach(publisher::publishAll);
    }
  }

  private void publishOnAllThreads(String queue, Iterable<List<byte[]>> lists) throws Exception {
    try (Publisher<byte[]> publisher = messaging.publisher(queue).open()) {
      onAllThreads((same, own) -> own.forEach(list -> list.forEach(publisher::publish)))
          .publish(queue, lists);
    }
  }

  private BulkSender onAllThreads(BulkSender sender) {
    return (queue, lists) -> {
      Callable<String> task =
          () -> {
            sender.publish(queue, lists);
            return queue;
          };
      for (Future<String> each : threads.invokeAll(Collections.nCopies(THREADS, task))) {
        each.get();
      }
    };
  }

  @Override
  public void close() {
    threads.shutdown();
    messaging.close();
    springConnections.destroy();
    connection.abort();
  }
}
