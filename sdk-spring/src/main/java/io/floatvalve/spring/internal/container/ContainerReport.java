package io.floatvalve.spring.internal.container;

import io.floatvalve.spring.internal.connection.MessagingBeans;
import io.floatvalve.spring.internal.properties.SettingOverrides;
import org.springframework.amqp.rabbit.config.SimpleRabbitListenerContainerFactory;
import org.springframework.amqp.rabbit.listener.AbstractMessageListenerContainer;
import org.springframework.amqp.rabbit.listener.RabbitListenerEndpointRegistry;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;

/**
 * Reports the properties that have no effect in an application whose {@code @RabbitListener}s are
 * switched.
 */
public final class ContainerReport {
  private final ConfigurableListableBeanFactory beans;
  private final SettingOverrides overrides;
  private final Class<?> factoryType;

  /** {@code factoryType} is the class of the factories whose listeners switch. */
  public ContainerReport(
      ConfigurableListableBeanFactory beans, SettingOverrides overrides, Class<?> factoryType) {
    this.beans = beans;
    this.overrides = overrides;
    this.factoryType = factoryType;
  }

  /** Returns whether the application switches listeners, with the property or with a factory. */
  public boolean switchesListeners() {
    return overrides.rabbitListenersAre(true)
        || beans
            .getBeansOfType(SimpleRabbitListenerContainerFactory.class, false, false)
            .values()
            .stream()
            .anyMatch(factoryType::isInstance);
  }

  /** Logs warnings, or throws if unused properties must fail the start. */
  void report() {
    if (overrides.rabbitListenersAre(true)) {
      beans
          .getBeanProvider(RabbitListenerEndpointRegistry.class)
          .forEach(this::warnOfOtherFactories);
    }
    // Tests often exclude spring-rabbit's configuration, and keep the properties of the listeners.
    boolean excluded =
        beans.getBeanNamesForType(RabbitListenerEndpointRegistry.class).length == 0
            && new MessagingBeans(beans).areUnused();
    if (switchesListeners() && !excluded) {
      overrides.reportUnused(beans);
    }
  }

  private void warnOfOtherFactories(RabbitListenerEndpointRegistry registry) {
    for (Object each :
        registry.getListenerContainers()) { // their interface differs between versions
      if (each instanceof AbstractMessageListenerContainer other
          && !(each instanceof ListenerContainer)) {
        ListenerContainer.warnOfStaying(
            other, "its factory is not a FloatvalveListenerContainerFactory");
      }
    }
  }
}
