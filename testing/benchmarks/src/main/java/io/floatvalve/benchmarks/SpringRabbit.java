package io.floatvalve.benchmarks;

import java.net.URI;
import java.util.concurrent.Semaphore;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory.ConfirmType;
import org.springframework.amqp.rabbit.connection.CorrelationData;
import org.springframework.amqp.rabbit.core.RabbitTemplate;
import org.springframework.amqp.rabbit.listener.SimpleMessageListenerContainer;

/** spring-rabbit with correlated confirms, and with a default or a tuned container. */
final class SpringRabbit implements Client {
  private final CachingConnectionFactory connections;
  private final RabbitTemplate template;
  private final boolean tuned;

  SpringRabbit(String uri, boolean tuned) {
    this.tuned = tuned;
    connections = new CachingConnectionFactory(URI.create(uri));
    connections.setPublisherConfirmType(ConfirmType.CORRELATED);
    connections.setPublisherReturns(true);
    template = new RabbitTemplate(connections);
    template.setMandatory(true);
  }

  @Override
  public void publish(String queue, byte[] payload, Progress progress) throws Exception {
    // Outside invoke, each unconfirmed message occupies a channel of its own.
    template.invoke(
        operations -> {
          try {
            publishOnOneChannel(queue, payload, progress);
            return progress;
          } catch (Exception e) {
            throw new IllegalStateException("spring-rabbit could not publish to " + queue, e);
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
  public void close() {
    connections.destroy();
  }
}
