package io.floatvalve.spring;

import io.floatvalve.spring.internal.connection.BootBeans;
import io.floatvalve.spring.internal.properties.FloatvalveProperties;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.springframework.amqp.rabbit.config.ContainerCustomizer;
import org.springframework.amqp.rabbit.config.SimpleRabbitListenerContainerFactory;
import org.springframework.amqp.rabbit.connection.ConnectionFactory;
import org.springframework.amqp.rabbit.listener.SimpleMessageListenerContainer;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.context.annotation.Bean;

/** Defines the default factory for {@code @RabbitListener} before Spring Boot does. */
@AutoConfiguration(
    beforeName = {
      "org.springframework.boot.autoconfigure.amqp.RabbitAutoConfiguration",
      "org.springframework.boot.amqp.autoconfigure.RabbitAutoConfiguration",
      "org.springframework.boot.rabbitmq.autoconfigure.RabbitAutoConfiguration"
    })
@ConditionalOnClass(SimpleRabbitListenerContainerFactory.class)
@ConditionalOnProperty(name = FloatvalveProperties.RABBIT_LISTENERS, havingValue = "true")
final class RabbitListenersAutoConfiguration {
  /**
   * Returns null if the application has excluded Spring Boot's configuration, as tests often do.
   */
  @Bean
  @ConditionalOnMissingBean(name = "rabbitListenerContainerFactory")
  @ConditionalOnProperty(
      name = "spring.rabbitmq.listener.type",
      havingValue = "simple",
      matchIfMissing = true)
  @Nullable SimpleRabbitListenerContainerFactory rabbitListenerContainerFactory(
      BeanFactory beans,
      ObjectProvider<ConnectionFactory> connectionFactory,
      ObjectProvider<ContainerCustomizer<SimpleMessageListenerContainer>> customizer) {
    Optional<Object> configurer =
        BootBeans.find(beans, "SimpleRabbitListenerContainerFactoryConfigurer", "amqp", "rabbitmq");
    if (configurer.isEmpty()) {
      return null;
    }
    var factory = new FloatvalveListenerContainerFactory();
    BootBeans.call(configurer.get(), "configure", factory, connectionFactory.getObject());
    customizer.ifUnique(factory::setContainerCustomizer);
    return factory;
  }
}
