package io.floatvalve.spring.internal.container;

import io.floatvalve.spring.internal.connection.MessagingBeans;
import io.floatvalve.spring.internal.properties.SettingOverrides;
import org.springframework.amqp.rabbit.config.SimpleRabbitListenerContainerFactory;
import org.springframework.amqp.rabbit.listener.AbstractMessageListenerContainer;
import org.springframework.amqp.rabbit.listener.RabbitListenerEndpointRegistry;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.context.SmartLifecycle;

/**
 * Reports the properties that have no effect in an application whose {@code @RabbitListener}s are
 * switched. It runs in the first phase, when Spring has created all containers and started none.
 *
 * @param factoryType the class of the factories whose listeners switch
 */
public record ContainerReport(
    ConfigurableListableBeanFactory beans, SettingOverrides overrides, Class<?> factoryType)
    implements SmartLifecycle {
  @Override
  public boolean isAutoStartup() {
    return overrides.rabbitListenersAre(true)
        || beans
            .getBeansOfType(SimpleRabbitListenerContainerFactory.class, false, false)
            .values()
            .stream()
            .anyMatch(factoryType::isInstance);
  }

  @Override
  public int getPhase() {
    return Integer.MIN_VALUE;
  }

  @Override
  public void start() {
    if (overrides.rabbitListenersAre(true)) {
      beans
          .getBeanProvider(RabbitListenerEndpointRegistry.class)
          .forEach(this::warnOfOtherFactories);
    }
    // Tests often exclude spring-rabbit's configuration, and keep the properties of the listeners.
    boolean excluded =
        beans.getBeanNamesForType(RabbitListenerEndpointRegistry.class).length == 0
            && new MessagingBeans(beans).areUnused();
    if (isAutoStartup() && !excluded) {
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

  @Override
  public void stop() {}

  @Override
  public boolean isRunning() {
    return false;
  }
}
