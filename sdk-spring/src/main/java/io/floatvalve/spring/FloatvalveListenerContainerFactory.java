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
 * <h2>Listeners that stay with Spring</h2>
 *
 * <p>With {@code floatvalve.rabbit-listeners=false}, all listeners keep Spring's consumers.
 * Otherwise, a listener does so in these cases, and logs the reason when it starts:
 *
 * <ul>
 *   <li>It has an {@code acknowledgeMode} of manual or none, {@code channelTransacted}, a {@code
 *       transactionManager} or a {@code messageAckListener}, or returns a future or {@code Mono}.
 *       {@code @Transactional} on the method is no obstacle.
 *   <li>It takes batches, or has a {@code batchSize} above 1.
 *   <li>It sets {@code exclusive}, {@code consumerArguments} such as a priority, {@code
 *       consumerTagStrategy}, {@code noLocal}, {@code globalQos}, {@code consumeDelay}, {@code
 *       idleEventInterval}, or a {@code prefetchCount} of 0.
 *   <li>It changes {@code phase}, {@code forceCloseChannel}, {@code recoveryInterval}, {@code
 *       recoveryBackOff}, {@code autoDeclare}, {@code mismatchedQueuesFatal}, {@code
 *       declarationRetries}, {@code failedDeclarationRetryInterval} or {@code
 *       retryDeclarationInterval}.
 *   <li>Its queue is anonymous, exclusive or auto-delete, or is missing or forbidden at the start.
 *       If the user may not configure an auto-delete queue, or the broker is away at the start,
 *       Floatvalve recognises it only from a {@code Queue} object.
 *   <li>Its factory has another class, as with {@code spring.rabbitmq.listener.type=direct}, or is
 *       not a bean.
 *   <li>Its {@code ConnectionFactory} is a routing one, wraps a mock that overrides {@code
 *       newConnection}, or has another host, port or virtual host than Floatvalve. With an {@code
 *       AddressResolver}, {@code floatvalve.uri} or {@code spring.rabbitmq.*} must name the broker.
 *   <li>A {@code spring.rabbitmq.ssl} property turns the verification off. Or Floatvalve cannot
 *       connect at the start, and the factory skips the verification of the host name.
 * </ul>
 *
 * <h2>What differs</h2>
 *
 * <p><b>Concurrency.</b> The maximum is available at once, and the queues of a listener take turns.
 * So {@code consecutiveActiveTrigger}, {@code consecutiveIdleTrigger}, {@code
 * startConsumerMinInterval}, {@code stopConsumerMinInterval}, {@code immediateScaleDown}, {@code
 * consumerStartTimeout} and {@code receiveTimeout} have no effect. The property {@code
 * floatvalve.consumers.QUEUE.concurrency} overrides Spring's concurrency, but that of {@code
 * floatvalve.defaults} does not. A queue with a single active consumer gets one call at a time,
 * unless you set {@code concurrency}, {@code ordered=false} or {@code ordered-by-key} for it. If
 * the user may not configure such a queue, define it as a {@code Queue} bean, so that Floatvalve
 * recognises it. Spring's default prefetch of 250 counts as not set.
 *
 * <p><b>Starting and stopping.</b> Floatvalve's property {@code auto-startup} does not apply.
 * {@code missingQueuesFatal} and {@code possibleAuthenticationFailureFatal} apply only at the
 * start. A listener whose start has failed is stopped until you start it again. A stop works as
 * with {@code forceStop}. A listener stops itself after an {@code Error}, or after a stateful retry
 * of a message without an ID. Without {@code dead-letter} or {@code discard-failed}, it also stops
 * if your {@code ErrorHandler} rethrows a fatal failure, such as a missing {@code @RabbitHandler},
 * or on Spring Boot 4.2 returns normally for a message that cannot be converted. Spring's default
 * handler rejects that message, and the listener continues.
 *
 * <p><b>Outages.</b> An outage often begins with a call that loses its connection, so with {@code
 * outages}, such a call is repeated once before it counts as an ordinary failure. The {@code
 * ErrorHandler} sees an outage failure, but cannot reject the message. A listener with one consumer
 * and {@code dead-letter} does not start without {@code max-outage}.
 *
 * <p><b>Copies in {@code QUEUE.dead}.</b> Each retry in memory raises {@code x-delivery-count}.
 * Later messages go on while a copy waits for its confirm. A message whose {@code x-death} shows
 * that its queue has dead-lettered it before is left to Spring. A switched listener that reads the
 * {@code QUEUE.dead} of another one creates that queue at its start.
 *
 * <p><b>Replies and sending.</b> While a rejected reply is sent again, later ones can overtake it.
 * With {@code dead-letter}, its request moves there after {@code max-attempts}. A call with an
 * unconfirmed {@code publishAsync} is retried with {@code retry-delays}, and each attempt sends a
 * reply. If the connection of a {@code RabbitTemplate} is lost before the broker has read what a
 * listener has sent, all unacknowledged messages return to the queue in their order.
 *
 * <p><b>Monitoring.</b> There is no {@code AsyncConsumerStartedEvent}, and no {@code
 * ListenerContainerConsumerFailedEvent} for a lost connection. If Spring creates a consumer span,
 * Floatvalve adds none. Floatvalve counts a rejected message as {@code discarded}, even if the
 * broker dead-letters it.
 *
 * <p><b>The channel.</b> A listener can take a {@code Channel} as its parameter, and the consumer
 * tag of its messages is the listener's ID. Some methods of that channel are not supported:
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
