package io.floatvalve.benchmarks.fleet;

import io.floatvalve.benchmarks.broker.Address;
import java.net.URI;
import java.util.List;
import org.springframework.amqp.core.BatchMessageListener;
import org.springframework.amqp.core.Message;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;
import org.springframework.amqp.rabbit.listener.SimpleMessageListenerContainer;

/** An instance with the default listener container of spring-rabbit, and a consumer per handler. */
final class SpringInstance implements Instance {
  private final CachingConnectionFactory connections;
  private final SimpleMessageListenerContainer container;

  SpringInstance(Address address) {
    connections = new CachingConnectionFactory(URI.create(address.url()));
    connections.createConnection();
    container = new SimpleMessageListenerContainer(connections);
  }

  @Override
  public void start(String queue, int batch, Handler handler) {
    container.setQueueNames(queue);
    container.setConcurrentConsumers(FleetCase.HANDLERS);
    if (batch == 1) {
      container.setMessageListener(message -> handler.handle(List.of(message.getBody())));
    } else {
      container.setConsumerBatchEnabled(true);
      container.setBatchSize(batch);
      container.setReceiveTimeout(FleetCase.BATCH_WAIT.toMillis());
      container.setMessageListener(
          (BatchMessageListener)
              all -> handler.handle(all.stream().map(Message::getBody).toList()));
    }
    container.afterPropertiesSet();
    container.start();
  }

  /** The container has no pause. Applications stop it, and start it again. */
  @Override
  public void pause() {
    container.stop();
  }

  @Override
  public void resume() {
    container.start();
  }

  @Override
  public void close() {
    container.destroy();
    connections.destroy();
  }
}
