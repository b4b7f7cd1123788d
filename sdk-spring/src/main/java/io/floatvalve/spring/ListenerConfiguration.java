package io.floatvalve.spring;

import io.floatvalve.rabbitmq.RabbitMessaging;
import org.springframework.amqp.rabbit.core.RabbitAdmin;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Lazy;
import org.springframework.core.env.Environment;

/**
 * The beans for annotated listeners, JSON, and the properties that apply to each Messaging bean.
 */
@Configuration(proxyBeanMethods = false)
final class ListenerConfiguration {
  private static final String QUEUE_BEANS = "floatvalveQueueBeans";

  @Bean
  static SettingOverrides floatvalveSettingOverrides(Environment environment) {
    return new SettingOverrides(environment);
  }

  @Bean
  static LatencyLogStarter floatvalveLatencyLogStarter(Environment environment) {
    return new LatencyLogStarter(environment);
  }

  @Bean
  @Lazy // an application without JSON needs no mapper
  @ConditionalOnMissingBean
  JsonCodecs floatvalveJsonCodecs(ConfigurableListableBeanFactory beans) {
    return JsonCodecs.ofApplication(beans);
  }

  @Bean
  SmartInitializingSingleton floatvalveListeners(
      ConfigurableListableBeanFactory beans, Environment environment, SettingOverrides overrides) {
    return () -> {
      if (beans.containsBean(QUEUE_BEANS)) {
        beans.getBean(QueueBeans.class).declareRemaining();
      }
      new Listeners(beans, environment).startAll();
      overrides.reportUnused(beans);
    };
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass({RabbitAdmin.class, RabbitMessaging.class})
  static final class BesideSpringRabbit {
    @Bean(QUEUE_BEANS)
    static QueueBeans floatvalveQueueBeans(ListableBeanFactory beans) {
      return new QueueBeans(beans);
    }
  }
}
