package io.floatvalve.benchmarks.library;

import io.floatvalve.benchmarks.broker.Address;
import java.io.IOException;
import java.net.URI;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.springframework.amqp.core.BatchMessageListener;
import org.springframework.amqp.core.Message;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;
import org.springframework.amqp.rabbit.listener.SimpleMessageListenerContainer;

/** spring-rabbit's simple listener container. */
public final class SpringRabbit implements Library {
  private final CachingConnectionFactory connections;
  private final Usage usage;
  private @Nullable SimpleMessageListenerContainer latest;

  private SpringRabbit(Address address, Usage usage) {
    this.usage = usage;
    connections = new CachingConnectionFactory(URI.create(address.url()));
  }

  /** Connects at once, with the default settings. */
  public static SpringRabbit forConsuming(Address address, Usage usage) {
    SpringRabbit spring = new SpringRabbit(address, usage);
    spring.connections.createConnection();
    return spring;
  }

  @Override
  public void startConsumer(String queue, Handler handler) {
    SimpleMessageListenerContainer container = new SimpleMessageListenerContainer(connections);
    latest = container;
    container.setQueueNames(queue);
    container.setConcurrentConsumers(usage.workers);
    if (usage.batchSize == 1) {
      container.setMessageListener(message -> call(handler, List.of(message)));
    } else {
      container.setConsumerBatchEnabled(true);
      container.setBatchSize(usage.batchSize);
      container.setReceiveTimeout(usage.batchWait.toMillis());
      container.setMessageListener((BatchMessageListener) all -> call(handler, all));
    }
    container.afterPropertiesSet();
    container.start();
  }

  private static void call(Handler handler, List<Message> messages) {
    try {
      handler.handle(messages.stream().map(each -> Payloads.numberOf(each.getBody())).toList());
    } catch (IOException | InterruptedException e) {
      throw new IllegalStateException("The handler has failed", e);
    }
  }

  /** The container has no pause. Applications stop it, and start it again. */
  @Override
  public void setPaused(boolean paused) {
    SimpleMessageListenerContainer container = Objects.requireNonNull(latest);
    if (paused) {
      container.stop();
    } else {
      container.start();
    }
  }

  @Override
  public void close() {
    if (latest != null) {
      latest.destroy();
    }
    connections.destroy();
  }
}
