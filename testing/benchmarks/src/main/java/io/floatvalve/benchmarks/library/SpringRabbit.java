package io.floatvalve.benchmarks.library;

import io.floatvalve.benchmarks.Progress;
import io.floatvalve.benchmarks.broker.Address;
import java.io.IOException;
import java.net.URI;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.springframework.amqp.core.BatchMessageListener;
import org.springframework.amqp.core.Message;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory.ConfirmType;
import org.springframework.amqp.rabbit.connection.CorrelationData;
import org.springframework.amqp.rabbit.core.RabbitTemplate;
import org.springframework.amqp.rabbit.listener.SimpleMessageListenerContainer;

/** spring-rabbit's template and its simple listener container. */
public final class SpringRabbit implements Library {
  private final CachingConnectionFactory connections;
  private final RabbitTemplate template;
  private final Usage usage;
  private boolean tuned;
  private @Nullable SimpleMessageListenerContainer latest;

  private SpringRabbit(Address address, Usage usage) {
    this.usage = usage;
    connections = new CachingConnectionFactory(URI.create(address.url()));
    template = new RabbitTemplate(connections);
  }

  /** Connects at once, with the default settings. */
  public static SpringRabbit forConsuming(Address address, Usage usage) {
    SpringRabbit spring = new SpringRabbit(address, usage);
    spring.connections.createConnection();
    return spring;
  }

  /** Uses confirms and the mandatory flag, as Floatvalve does, and a default or tuned container. */
  public static SpringRabbit forTopSpeed(Address address, boolean tuned) {
    SpringRabbit spring = new SpringRabbit(address, new Usage());
    spring.connections.setPublisherConfirmType(ConfirmType.CORRELATED);
    spring.connections.setPublisherReturns(true);
    spring.template.setMandatory(true);
    spring.tuned = tuned;
    return spring;
  }

  /** Outside {@code invoke}, each unconfirmed message occupies a channel of its own. */
  @Override
  public void publish(String queue, byte[] payload, Progress progress) {
    template.invoke(
        operations -> {
          try {
            publishOnOneChannel(queue, payload, progress);
            return progress;
          } catch (Exception e) {
            throw new IllegalStateException("spring-rabbit could not publish", e);
          }
        });
  }

  private void publishOnOneChannel(String queue, byte[] payload, Progress progress)
      throws Exception {
    Semaphore room = new Semaphore(WINDOW);
    for (int i = 0; i < progress.total(); i++) {
      int message = i;
      room.acquire();
      progress.awaitPlannedTime(i);
      CorrelationData sent = new CorrelationData();
      var unused =
          sent.getFuture()
              .thenAccept(
                  confirm -> {
                    if (confirm.ack() && sent.getReturned() == null) {
                      progress.countMessage(message);
                    }
                    room.release();
                  });
      template.convertAndSend("", queue, payload, sent);
    }
    progress.awaitAllMessages();
  }

  @Override
  public void consume(String queue, Progress progress) throws Exception {
    SimpleMessageListenerContainer container = new SimpleMessageListenerContainer(connections);
    container.setQueueNames(queue);
    container.setMessageListener(message -> progress.countMessage(0));
    if (tuned) {
      container.setPrefetchCount(WINDOW);
      container.setBatchSize(WINDOW / 4);
    }
    container.afterPropertiesSet();
    container.start();
    progress.awaitAllMessages();
    container.stop();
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

  @Override
  public void relay(String from, String to, AtomicInteger confirmed) {
    template.setUsePublisherConnection(true);
    SimpleMessageListenerContainer container = new SimpleMessageListenerContainer(connections);
    latest = container;
    container.setQueueNames(from);
    container.setConcurrentConsumers(RELAY_CONSUMERS);
    container.setForceStop(true); // Otherwise, closing waits for all prefetched messages.
    container.setMessageListener(
        message -> {
          CorrelationData sent = new CorrelationData();
          template.convertAndSend("", to, message.getBody(), sent);
          if (!sent.getFuture().join().ack() || sent.getReturned() != null) {
            throw new IllegalStateException("The message was not confirmed");
          }
          confirmed.incrementAndGet();
        });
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
