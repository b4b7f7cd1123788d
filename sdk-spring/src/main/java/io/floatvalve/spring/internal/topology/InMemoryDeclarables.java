package io.floatvalve.spring.internal.topology;

import io.floatvalve.MessagingException;
import io.floatvalve.internal.BrokerMessaging;
import io.floatvalve.internal.spi.BrokerKind;
import io.floatvalve.rabbitmq.RabbitExchange;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.rabbitmq.RabbitQueue;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.amqp.core.Binding;
import org.springframework.amqp.core.Declarable;
import org.springframework.amqp.core.Declarables;
import org.springframework.amqp.core.Exchange;
import org.springframework.amqp.core.Queue;
import org.springframework.beans.factory.ListableBeanFactory;

/**
 * Declares spring-rabbit's {@code Queue}, {@code Exchange} and {@code Binding} beans on a broker in
 * memory, which its {@code RabbitAdmin} cannot reach.
 */
final class InMemoryDeclarables {
  private static final Logger LOG = LoggerFactory.getLogger(InMemoryDeclarables.class);

  private final ListableBeanFactory beans;
  private final List<RabbitMessaging> brokers = new CopyOnWriteArrayList<>();

  InMemoryDeclarables(ListableBeanFactory beans) {
    this.beans = beans;
  }

  /** Declares the beans that can be created now. Returns false for a real broker. */
  boolean declareIfInMemory(RabbitMessaging messaging) {
    if (!(messaging instanceof BrokerMessaging own)
        || own.brokerKind() != BrokerKind.RABBITMQ_IN_MEMORY) {
      return false;
    }
    brokers.add(messaging);
    var unused = declareAll(messaging); // the other end of a binding may follow
    return true;
  }

  /** Declares all beans. As with a real broker, a failure is logged and the application starts. */
  void declareRemaining() {
    for (RabbitMessaging each : brokers) {
      declareAll(each).forEach(failure -> LOG.warn("{}", failure));
    }
  }

  /** Returns the failures. */
  private List<String> declareAll(RabbitMessaging messaging) {
    List<Declarable> all =
        new ArrayList<>(beans.getBeansOfType(Declarable.class, false, true).values());
    beans
        .getBeansOfType(Declarables.class, false, true)
        .values()
        .forEach(each -> all.addAll(each.getDeclarables()));
    all.sort(Comparator.comparing(each -> each instanceof Binding));
    List<String> failures = new ArrayList<>();
    for (Declarable each : all) {
      try {
        declare(messaging, each);
      } catch (MessagingException | IllegalArgumentException e) {
        failures.add("The bean " + each + " was not declared in memory: " + e.getMessage());
      }
    }
    return failures;
  }

  /** The default exchange, whose name is empty, needs no declaration and no binding. */
  private static void declare(RabbitMessaging messaging, Declarable bean) {
    if (bean instanceof Queue queue) {
      messaging.declare(describe(queue));
    } else if (bean instanceof Exchange exchange && !exchange.getName().isEmpty()) {
      messaging.declare(describe(exchange));
    } else if (bean instanceof Binding binding) {
      bind(messaging, binding);
    }
  }

  private static void bind(RabbitMessaging messaging, Binding binding) {
    String source = Objects.toString(binding.getExchange(), "");
    String destination = Objects.toString(binding.getDestination(), "");
    String key = Objects.toString(binding.getRoutingKey(), "");
    if (!binding.isDestinationQueue()) {
      messaging.bindExchange(destination, source, key, arguments(binding.getArguments()));
    } else if (!source.isEmpty()) {
      messaging.bind(destination, source, key, arguments(binding.getArguments()));
    }
  }

  private static RabbitQueue describe(Queue bean) {
    String name = bean.getName();
    RabbitQueue queue =
        bean.isExclusive() ? RabbitQueue.exclusive(name) : RabbitQueue.classic(name);
    queue = bean.isDurable() ? queue : queue.nonDurable();
    queue = bean.isAutoDelete() ? queue.autoDelete() : queue;
    for (var each : arguments(bean.getArguments()).entrySet()) {
      queue = queue.argument(each.getKey(), each.getValue());
    }
    return queue;
  }

  private static RabbitExchange describe(Exchange bean) {
    RabbitExchange exchange =
        RabbitExchange.of(bean.getName(), bean.isDelayed() ? "x-delayed-message" : bean.getType());
    exchange = bean.isDurable() ? exchange : exchange.nonDurable();
    exchange = bean.isAutoDelete() ? exchange.autoDelete() : exchange;
    exchange = bean.isInternal() ? exchange.internal() : exchange;
    for (var each : arguments(bean.getArguments()).entrySet()) {
      exchange = exchange.argument(each.getKey(), each.getValue());
    }
    return exchange;
  }

  private static Map<String, Object> arguments(
      @Nullable Map<String, ? extends @Nullable Object> given) {
    Map<String, Object> present = new HashMap<>();
    if (given != null) {
      given.forEach(
          (name, value) -> {
            if (value == null) {
              throw new IllegalArgumentException("argument '" + name + "' has no value");
            }
            present.put(name, value);
          });
    }
    return present;
  }
}
