package io.floatvalve.spring;

import io.floatvalve.Messaging;
import io.floatvalve.MessagingException;
import io.floatvalve.rabbitmq.RabbitExchange;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.rabbitmq.RabbitQueue;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;

/**
 * Declares the {@link RabbitExchange} and {@link RabbitQueue} beans with the primary {@link
 * RabbitMessaging} bean, before other beans can use it if it is the only or the primary {@link
 * Messaging}.
 */
final class TopologyBeans implements BeanPostProcessor {

  private static final Logger LOG = LoggerFactory.getLogger(TopologyBeans.class);

  private final ConfigurableListableBeanFactory beans;
  private final Set<String> declared = ConcurrentHashMap.newKeySet();

  TopologyBeans(ConfigurableListableBeanFactory beans) {
    this.beans = beans;
  }

  @Override
  public Object postProcessAfterInitialization(Object bean, String name) {
    if (bean instanceof RabbitMessaging messaging && isPrimary(name)) {
      // A refusal is not final yet: the application's code may still declare an exchange.
      List<String> unused = declareWith(messaging);
    }
    return bean;
  }

  private boolean isPrimary(String name) {
    return Stream.of(beans.getBeanNamesForType(Messaging.class)).allMatch(name::equals)
        || (beans.containsBeanDefinition(name) && beans.getBeanDefinition(name).isPrimary());
  }

  /** Declares the beans that were created after the connection, or refused before. */
  void declareRemaining() {
    List<String> names =
        Stream.of(RabbitExchange.class, RabbitQueue.class)
            .flatMap(type -> Stream.of(beans.getBeanNamesForType(type, false, true)))
            .toList();
    if (names.isEmpty()) {
      return;
    }
    beans.getBeansOfType(Messaging.class); // a lazy one may be declared with this type
    RabbitMessaging messaging = beans.getBeanProvider(RabbitMessaging.class).getIfUnique();
    if (messaging == null) {
      LOG.warn("The beans {} are not declared: there is no primary RabbitMessaging bean.", names);
    } else {
      declareWith(messaging).forEach(each -> LOG.warn("{}", each));
    }
  }

  /** Returns the refusals. */
  private List<String> declareWith(RabbitMessaging messaging) {
    List<String> refusals = new ArrayList<>();
    declare(RabbitExchange.class, messaging::declare, refusals);
    declare(RabbitQueue.class, messaging::declare, refusals);
    return refusals;
  }

  private <T> void declare(Class<T> type, Consumer<T> declaration, List<String> refusals) {
    beans
        .getBeansOfType(type, false, true)
        .forEach(
            (name, bean) -> {
              try {
                if (!declared.contains(name)) {
                  declaration.accept(bean);
                  declared.add(name);
                }
              } catch (MessagingException e) {
                refusals.add("The bean " + name + " is not declared: " + e.getMessage());
              }
            });
  }
}
