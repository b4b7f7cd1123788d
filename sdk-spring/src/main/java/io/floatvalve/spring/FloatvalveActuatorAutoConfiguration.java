package io.floatvalve.spring;

import io.floatvalve.Messaging;
import io.floatvalve.micrometer.FloatvalveMetrics;
import io.floatvalve.spring.internal.connection.MessagingBeans;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.config.MeterFilter;
import java.util.List;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.actuate.autoconfigure.endpoint.condition.ConditionalOnAvailableEndpoint;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.health.autoconfigure.contributor.CompositeHealthContributorConfiguration;
import org.springframework.boot.health.autoconfigure.contributor.ConditionalOnEnabledHealthIndicator;
import org.springframework.boot.health.contributor.HealthContributor;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Conditional;
import org.springframework.context.annotation.Configuration;

/**
 * Adds Floatvalve's health and metrics to Spring Boot Actuator, and the endpoint {@code
 * /actuator/floatvalve}.
 */
@AutoConfiguration(after = FloatvalveAutoConfiguration.class)
@ConditionalOnBean(Messaging.class)
final class FloatvalveActuatorAutoConfiguration {
  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(ConditionalOnEnabledHealthIndicator.class)
  @Conditional(OnHealthEnabled.class)
  static final class HealthConfiguration
      extends CompositeHealthContributorConfiguration<FloatvalveHealthIndicator, Messaging> {
    HealthConfiguration() {
      super(FloatvalveHealthIndicator::new);
    }

    @Bean
    @ConditionalOnMissingBean(name = "floatvalveHealthContributor")
    HealthContributor floatvalveHealthContributor(ConfigurableListableBeanFactory beans) {
      return createContributor(new MessagingBeans(beans).forMonitoring());
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(ConditionalOnAvailableEndpoint.class)
  @ConditionalOnAvailableEndpoint(endpoint = FloatvalveEndpoint.class)
  static final class EndpointConfiguration {
    @Bean
    FloatvalveEndpoint floatvalveEndpoint(ConfigurableListableBeanFactory beans) {
      return new FloatvalveEndpoint(
          List.copyOf(new MessagingBeans(beans).forMonitoring().values()));
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(MeterRegistry.class)
  static final class MetricsConfiguration {
    @Bean
    @ConditionalOnMissingBean
    FloatvalveMetrics floatvalveMetrics(ConfigurableListableBeanFactory beans) {
      return FloatvalveMetrics.of(new MessagingBeans(beans).forMonitoring().values());
    }

    @Bean
    @ConditionalOnProperty(name = "floatvalve.metrics.latency-buckets", havingValue = "false")
    MeterFilter floatvalveWithoutLatencyBuckets() {
      return MeterFilter.deny(id -> id.getName().matches("floatvalve\\.\\w+\\.latency\\.buckets"));
    }
  }
}
