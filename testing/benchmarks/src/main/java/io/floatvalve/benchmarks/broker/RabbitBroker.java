package io.floatvalve.benchmarks.broker;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.ConnectionFactory;
import io.floatvalve.Messaging;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** RabbitMQ, whose queues amqp-client fills. */
final class RabbitBroker implements Broker {
  private static final int CONFIRM_MILLIS = 60_000;

  private final RabbitNode node = RabbitNode.start();
  private boolean alarm;

  @Override
  public Kind kind() {
    return Kind.RABBIT;
  }

  @Override
  public Address address() {
    return new Address(node.uri(), null);
  }

  @Override
  public void restart(Duration downtime) throws InterruptedException {
    node.stop();
    Thread.sleep(downtime.toMillis());
    node.restart();
  }

  @Override
  public synchronized void setMemoryAlarm(boolean on) {
    if (alarm != on) {
      node.setMemoryAlarm(on);
      alarm = on;
    }
  }

  @Override
  public Detour openDetour() throws IOException {
    FaultProxy proxy = FaultProxy.to(node.host(), node.port());
    String uri = node.uri().replace(":" + node.port(), ":" + proxy.port());
    return new Detour(proxy, new Address(uri, null), proxy::close);
  }

  @Override
  public Queue createQueue(String name, QueueSettings settings) throws Exception {
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(node.uri());
    Channel channel = factory.newConnection().createChannel();
    channel.confirmSelect();
    if (settings.arguments().isEmpty()) {
      try (Messaging messaging = address().connect()) {
        messaging.declare(name);
      }
    } else {
      channel.queueDeclare(name, true, false, false, settings.arguments());
    }
    return new AmqpQueue(name, channel);
  }

  @Override
  public void close() {
    node.close();
  }

  private record AmqpQueue(String name, Channel channel) implements Queue {
    @Override
    public void publish(@Nullable String key, byte[] payload) throws IOException {
      channel.basicPublish("", name, ConfirmingChannel.persistent(key), payload);
    }

    @Override
    public void awaitConfirms() throws Exception {
      channel.waitForConfirmsOrDie(CONFIRM_MILLIS);
    }

    @Override
    public void limitPublishRate(int messagesPerSecond) {
      throw new UnsupportedOperationException("RabbitMQ has no quota for publishers");
    }

    @Override
    public void drain(Consumer<byte[]> reader) throws Exception {
      for (String queue : List.of(name, name + ".retry")) {
        if (exists(queue)) {
          drainQueue(queue, reader);
        }
      }
    }

    private boolean exists(String queue) throws IOException {
      Channel probe = channel.getConnection().createChannel();
      try {
        probe.queueDeclarePassive(queue);
        return true;
      } catch (IOException e) {
        return false; // The broker has closed the channel.
      } finally {
        probe.abort();
      }
    }

    /** An empty message marks the end, because the broker's count of messages can be late. */
    private void drainQueue(String queue, Consumer<byte[]> reader) throws Exception {
      CompletableFuture<Boolean> end = new CompletableFuture<>();
      channel.basicPublish("", queue, ConfirmingChannel.persistent(null), new byte[0]);
      channel.basicConsume(
          queue,
          true,
          (tag, delivery) -> {
            if (delivery.getBody().length == 0) {
              end.complete(true);
            } else {
              reader.accept(delivery.getBody());
            }
          },
          tag -> {});
      end.get(2, TimeUnit.MINUTES);
    }

    @Override
    public void close() throws IOException {
      try {
        channel.queueDelete(name);
        channel.queueDelete(name + ".retry");
      } finally {
        channel.getConnection().abort();
      }
    }
  }
}
