package io.floatvalve.spring.internal.migration;

import io.floatvalve.spring.internal.connection.BootBeans;
import io.floatvalve.spring.internal.listener.Listener;
import io.floatvalve.spring.internal.properties.ConsumerProperties;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.springframework.amqp.core.Declarables;
import org.springframework.amqp.core.Queue;
import org.springframework.amqp.rabbit.connection.ConnectionFactory;
import org.springframework.amqp.rabbit.listener.RabbitListenerContainerFactory;
import org.springframework.amqp.rabbit.retry.MessageRecoverer;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;

/**
 * Creates the startup warnings for an application that has replaced {@code @RabbitListener} by
 * {@code @FloatvalveListener}, and still has beans of spring-rabbit that such a listener ignores:
 * container factories, recoverers, connection factories, and the dead-letter exchange of a queue.
 * It also warns if a listener has neither a concurrency nor an order, because the default is 16
 * here and 1 in spring-rabbit.
 */
public record SpringRabbitBeanWarnings(ConfigurableListableBeanFactory beans) {

  public Stream<String> describe(List<Listener> listeners) {
    List<String> parallel =
        listeners.stream()
            .filter(each -> each.setting(ConsumerProperties::concurrency).isEmpty())
            .filter(each -> !each.setting(ConsumerProperties::ordered).orElse(false))
            .filter(each -> !each.setting(ConsumerProperties::orderedByKey).orElse(false))
            .map(Listener::name)
            .toList();
    return Stream.of(
            parallel.isEmpty()
                ? Stream.<String>empty()
                : Stream.of(
                    "The @FloatvalveListener %s runs 16 calls at once, whereas a listener of spring-rabbit runs one. Set floatvalve.defaults.consumer.concurrency. The value 1 keeps the behavior of spring-rabbit."
                        .formatted(parallel)),
            listeners.stream().flatMap(this::unusedDeadLetterExchange),
            unusedBeans(RabbitListenerContainerFactory.class),
            unusedBeans(MessageRecoverer.class))
        .flatMap(each -> each);
  }

  /** For a connection whose address comes from the properties of Spring Boot. */
  public Stream<String> describeConnectionFactories() {
    return ownBeans(ConnectionFactory.class)
        .map(
            name ->
                "The bean %s, a ConnectionFactory, does not apply to Floatvalve, which connects to the broker of spring.rabbitmq.*, by default localhost. Set floatvalve.uri to the address that Floatvalve should use."
                    .formatted(name));
  }

  private Stream<String> unusedDeadLetterExchange(Listener listener) {
    return queues()
        .filter(queue -> queue.getName().equals(listener.source()) && !listener.givesUp())
        .map(Queue::getArguments)
        .filter(arguments -> arguments.containsKey("x-dead-letter-exchange"))
        .map(
            arguments ->
                "The @FloatvalveListener %s retries without end, so no failed message reaches the dead-letter exchange of its queue. Set %s."
                    .formatted(listener.name(), counterpart(listener, arguments)));
  }

  private static String counterpart(Listener listener, Map<String, ?> arguments) {
    String prefix = "floatvalve.consumers." + listener.name();
    return prefix
        + ".dead-letter-exchange="
        + arguments.get("x-dead-letter-exchange")
        + Optional.ofNullable(arguments.get("x-dead-letter-routing-key"))
            .map(key -> " and " + prefix + ".dead-letter-routing-key=" + key)
            .orElse("");
  }

  private Stream<Queue> queues() {
    return Stream.concat(
        beans.getBeansOfType(Queue.class, false, true).values().stream(),
        beans.getBeansOfType(Declarables.class, false, true).values().stream()
            .flatMap(each -> each.getDeclarablesByType(Queue.class).stream()));
  }

  private Stream<String> unusedBeans(Class<?> type) {
    return ownBeans(type)
        .map(
            name ->
                "The bean %s, a %s, does not apply to a @FloatvalveListener. Put its settings into floatvalve.defaults.consumer.*."
                    .formatted(name, type.getSimpleName()));
  }

  private Stream<String> ownBeans(Class<?> type) {
    return Stream.of(beans.getBeanNamesForType(type, true, false))
        .filter(name -> !BootBeans.isAutoConfigured(beans, name));
  }
}
