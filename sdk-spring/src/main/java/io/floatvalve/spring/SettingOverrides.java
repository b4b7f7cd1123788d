package io.floatvalve.spring;

import io.floatvalve.Messaging;
import io.floatvalve.MessagingException;
import io.floatvalve.Publisher;
import io.floatvalve.internal.BrokerMessaging;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.core.env.Environment;

/**
 * Applies the properties of consumers and publishers to the builders of each {@link Messaging}
 * bean.
 */
final class SettingOverrides implements BeanPostProcessor {
  private static final Logger LOG = LoggerFactory.getLogger(SettingOverrides.class);
  private static final String STRICT = "floatvalve.fail-on-unused-properties";

  private final Environment environment;
  private final NamedProperties<ConsumerProperties> consumers;
  private final NamedProperties<PublisherProperties> publishers;

  SettingOverrides(Environment environment) {
    this.environment = environment;
    consumers = new NamedProperties<>(environment, "consumers", ConsumerProperties.class);
    publishers = new NamedProperties<>(environment, "publishers", PublisherProperties.class);
  }

  @Override
  public Object postProcessBeforeInitialization(Object bean, String beanName) {
    if (bean instanceof BrokerMessaging messaging) {
      messaging.overrideSettings(
          (name, builder) -> consumers.apply(name, properties -> properties.applyTo(builder)),
          (name, builder) -> publishers.apply(name, properties -> properties.applyTo(builder)));
    }
    return bean;
  }

  void reportUnused(ListableBeanFactory beans) {
    if (publishers.describeUnused().isPresent()) {
      beans.getBeansOfType(Publisher.class, false, true); // opens the lazy ones
    }
    consumers.describeUnused().ifPresent(this::report);
    publishers.describeUnused().ifPresent(this::report);
  }

  private void report(String problem) {
    if (environment.getProperty(STRICT, Boolean.class, true)) {
      throw new MessagingException(
          problem + " If it opens others later, set " + STRICT + "=false.", null);
    }
    LOG.warn("{}", problem);
  }
}
