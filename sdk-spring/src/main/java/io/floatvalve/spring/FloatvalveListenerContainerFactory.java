package io.floatvalve.spring;

import io.floatvalve.spring.internal.container.ListenerContainer;
import org.springframework.amqp.rabbit.config.SimpleRabbitListenerContainerFactory;
import org.springframework.amqp.rabbit.listener.SimpleMessageListenerContainer;

/**
 * Runs {@code @RabbitListener} methods on Floatvalve's consumers. Conversion, advices, error
 * handlers and replies remain those of spring-rabbit.
 *
 * <p>The property {@code floatvalve.rabbit-listeners=true} makes this Spring Boot's default
 * factory. If you define a factory bean yourself, create this class instead of its superclass:
 *
 * <pre>{@code
 * var factory = new FloatvalveListenerContainerFactory();
 * factory.setConcurrentConsumers(4);
 * }</pre>
 *
 * <p>A listener with a setting that Floatvalve cannot honour, such as manual acknowledgements,
 * keeps Spring's consumers, and logs the reason when it starts. With {@code
 * floatvalve.rabbit-listeners=false}, all listeners do.
 *
 * <p>A listener can take a {@code Channel} as its parameter, and the consumer tag of its messages
 * is the listener's ID. Some methods of that channel are not supported:
 *
 * <ul>
 *   <li>After {@code basicRecover}, the message is requeued.
 *   <li>{@code close} and {@code abort} throw, so the message is requeued unless the listener
 *       catches the exception.
 *   <li>After {@code basicGet}, {@code basicConsume}, {@code basicCancel} or {@code txSelect}, the
 *       listener stops even if it catches the exception. Health reports {@code listener-stopped},
 *       and its messages stay in the queue.
 * </ul>
 */
public class FloatvalveListenerContainerFactory extends SimpleRabbitListenerContainerFactory {
  /** Creates a factory with the defaults of spring-rabbit. It must become a bean. */
  public FloatvalveListenerContainerFactory() {}

  /** Returns a container that chooses its consumers each time it starts. */
  @Override
  protected final SimpleMessageListenerContainer createContainerInstance() {
    return new ListenerContainer();
  }
}
