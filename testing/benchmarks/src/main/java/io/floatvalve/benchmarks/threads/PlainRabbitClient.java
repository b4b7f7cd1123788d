package io.floatvalve.benchmarks.threads;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.MessageProperties;
import java.io.IOException;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.TimeUnit;

/** amqp-client with one channel for all threads, and a future for each confirm or reply. */
final class PlainRabbitClient implements Client {
  private static final int TIMEOUT_SECONDS = 30;

  private final Connection connection;
  private final Channel channel;
  private final String queue;
  private final NavigableMap<Long, Runnable> unconfirmed = new ConcurrentSkipListMap<>();

  PlainRabbitClient(String url, String queue) throws Exception {
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(url);
    this.queue = queue;
    connection = factory.newConnection();
    channel = connection.createChannel();
    channel.queueDeclare(queue, true, false, false, Map.of());
    channel.confirmSelect();
    channel.addConfirmListener(this::confirmed, (nacked, multiple) -> {});
  }

  private void confirmed(long tag, boolean multiple) {
    var callbacks = unconfirmed.subMap(multiple ? 0 : tag, true, tag, true).values();
    callbacks.forEach(Runnable::run);
    callbacks.clear();
  }

  @Override
  public void publish(byte[] payload) throws Exception {
    CompletableFuture<Boolean> confirm = new CompletableFuture<>();
    publishAsync(payload, () -> confirm.complete(true));
    confirm.get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
  }

  @Override
  public synchronized void publishAsync(byte[] payload, Runnable callback) throws IOException {
    unconfirmed.put(channel.getNextPublishSeqNo(), callback);
    channel.basicPublish("", queue, true, MessageProperties.MINIMAL_PERSISTENT_BASIC, payload);
  }

  @Override
  public void consume(Runnable handler) throws IOException {
    connection.createChannel().basicConsume(queue, (tag, message) -> handler.run(), tag -> {});
  }

  @Override
  public Call openRequester() throws IOException {
    startReplying();
    Map<String, CompletableFuture<byte[]>> open = new ConcurrentHashMap<>();
    String replies = channel.queueDeclare().getQueue();
    channel.basicConsume(
        replies,
        true,
        (tag, reply) ->
            Objects.requireNonNull(open.remove(reply.getProperties().getCorrelationId()))
                .complete(reply.getBody()),
        tag -> {});
    return payload -> {
      String id = UUID.randomUUID().toString();
      CompletableFuture<byte[]> reply = new CompletableFuture<>();
      open.put(id, reply);
      var properties =
          MessageProperties.MINIMAL_PERSISTENT_BASIC.builder().replyTo(replies).correlationId(id);
      synchronized (this) {
        channel.basicPublish("", queue, true, properties.build(), payload);
      }
      reply.get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
    };
  }

  private void startReplying() throws IOException {
    Channel server = connection.createChannel();
    server.basicQos(250);
    server.basicConsume(
        queue,
        (tag, request) -> {
          var properties = request.getProperties();
          server.basicPublish("", properties.getReplyTo(), properties, request.getBody());
          server.basicAck(request.getEnvelope().getDeliveryTag(), false);
        },
        tag -> {});
  }

  @Override
  public void close() throws IOException {
    connection.close();
  }
}
