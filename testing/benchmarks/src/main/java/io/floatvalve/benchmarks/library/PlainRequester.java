package io.floatvalve.benchmarks.library;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.MessageProperties;
import java.io.IOException;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/** Requests with amqp-client: one channel for all threads, and a future for each reply. */
final class PlainRequester implements Library.Requester {
  private static final int TIMEOUT_SECONDS = 30;

  private final Map<String, CompletableFuture<byte[]>> open = new ConcurrentHashMap<>();
  private final Channel channel;
  private final String queue;
  private final String replies;

  PlainRequester(Connection connection, String queue) throws IOException {
    this.queue = queue;
    startReplying(connection.createChannel(), queue);
    channel = connection.createChannel();
    channel.confirmSelect();
    replies = channel.queueDeclare().getQueue();
    channel.basicConsume(
        replies,
        true,
        (tag, reply) ->
            Objects.requireNonNull(open.remove(reply.getProperties().getCorrelationId()))
                .complete(reply.getBody()),
        tag -> {});
  }

  private static void startReplying(Channel server, String queue) throws IOException {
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
  public void request(byte[] payload) throws Exception {
    String id = UUID.randomUUID().toString();
    CompletableFuture<byte[]> reply = new CompletableFuture<>();
    open.put(id, reply);
    var properties =
        MessageProperties.MINIMAL_PERSISTENT_BASIC.builder().replyTo(replies).correlationId(id);
    synchronized (this) {
      channel.basicPublish("", queue, true, properties.build(), payload);
    }
    reply.get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
  }
}
