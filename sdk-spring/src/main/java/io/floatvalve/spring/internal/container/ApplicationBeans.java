package io.floatvalve.spring.internal.container;

import com.rabbitmq.client.Address;
import io.floatvalve.Messaging;
import io.floatvalve.internal.BrokerMessaging;
import io.floatvalve.spring.internal.connection.BootBeans;
import io.floatvalve.spring.internal.properties.SettingOverrides;
import java.lang.reflect.Method;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.springframework.amqp.core.Declarables;
import org.springframework.amqp.core.Queue;
import org.springframework.amqp.rabbit.connection.AbstractConnectionFactory;
import org.springframework.amqp.rabbit.connection.ConnectionFactory;
import org.springframework.context.ApplicationContext;
import org.springframework.util.ReflectionUtils;

/** Looks up what a container must know about its application. */
record ApplicationBeans(ApplicationContext context) {
  SettingOverrides overrides() {
    return context.getBean(SettingOverrides.class);
  }

  boolean hasStarter() {
    return context.getBeanProvider(SettingOverrides.class).getIfUnique() != null;
  }

  /** Returns the bean that shares a node and the virtual host with Spring's connections. */
  Optional<Messaging> messagingFor(ConnectionFactory factory) {
    return context.getBeanProvider(Messaging.class).stream()
        .filter(
            each ->
                each instanceof BrokerMessaging own
                    && factory instanceof AbstractConnectionFactory spring
                    && sharesBroker(own, spring))
        .findFirst();
  }

  private static boolean sharesBroker(
      BrokerMessaging messaging, AbstractConnectionFactory factory) {
    boolean tls = factory.getRabbitConnectionFactory().isSSL();
    return nodesOf(factory)
        .anyMatch(
            node ->
                messaging.connectsTo(
                    node.getHost().replaceAll("[\\[\\]]", ""),
                    com.rabbitmq.client.ConnectionFactory.portOrDefault(node.getPort(), tls),
                    factory.getVirtualHost()));
  }

  /** A list of addresses replaces the host and the port, but its getter is protected. */
  private static Stream<Address> nodesOf(AbstractConnectionFactory factory) {
    try {
      Method getter = AbstractConnectionFactory.class.getDeclaredMethod("getAddresses");
      ReflectionUtils.makeAccessible(getter);
      return getter.invoke(factory) instanceof List<?> nodes
          ? nodes.stream().map(Address.class::cast)
          : Stream.of(new Address(factory.getHost(), factory.getPort()));
    } catch (ReflectiveOperationException e) {
      return Stream.empty();
    }
  }

  /** Returns whether one of the queues depends on Spring's connection or consumers. */
  boolean isAnyTemporary(Set<String> queues) {
    return queueBeans()
        .filter(each -> queues.contains(each.getActualName()))
        .anyMatch(each -> each.isExclusive() || each.isAutoDelete() || each.getName().isEmpty());
  }

  /** The broker does not reveal the arguments of a queue to a user who may only read it. */
  Set<String> singleActiveQueues() {
    return queueBeans()
        .filter(each -> Boolean.TRUE.equals(each.getArguments().get("x-single-active-consumer")))
        .map(Queue::getActualName)
        .collect(Collectors.toSet());
  }

  private Stream<Queue> queueBeans() {
    return Stream.concat(
        context.getBeansOfType(Queue.class, false, false).values().stream(),
        context.getBeansOfType(Declarables.class, false, false).values().stream()
            .flatMap(each -> each.getDeclarablesByType(Queue.class).stream()));
  }

  /** Without a propagator, an observation of Spring creates only timers. */
  boolean hasTracer() {
    return BootBeans.ofType(context, "io.micrometer.tracing.propagation.Propagator")
        .findAny()
        .isPresent();
  }
}
