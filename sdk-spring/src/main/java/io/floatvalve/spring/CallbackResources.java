package io.floatvalve.spring;

import io.floatvalve.Messaging;
import io.floatvalve.internal.BrokerMessaging;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.stream.Stream;
import org.springframework.beans.factory.FactoryBean;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.util.ClassUtils;

/** The thread pools and databases of an application, which callbacks may need to save a message. */
final class CallbackResources {
  private final ConfigurableListableBeanFactory beans;
  private final List<Class<?>> databaseTypes;

  CallbackResources(ConfigurableListableBeanFactory beans) {
    this.beans = beans;
    ClassLoader loader = beans.getBeanClassLoader();
    this.databaseTypes =
        Stream.of("javax.sql.DataSource", "jakarta.persistence.EntityManagerFactory")
            .filter(name -> ClassUtils.isPresent(name, loader))
            .<Class<?>>map(name -> ClassUtils.resolveClassName(name, loader))
            .toList();
  }

  boolean contains(Object bean) {
    return Executor.class.isAssignableFrom(typeOf(bean)) || isDatabase(bean);
  }

  boolean isDatabase(Object bean) {
    Class<?> type = typeOf(bean);
    return databaseTypes.stream().anyMatch(each -> each.isAssignableFrom(type));
  }

  private static Class<?> typeOf(Object bean) {
    Class<?> product = bean instanceof FactoryBean<?> factory ? factory.getObjectType() : null;
    return product == null ? bean.getClass() : product;
  }

  /**
   * Lets Spring destroy the pools first. A pool may finish its tasks then, which publish, and save
   * what was not confirmed.
   */
  void orderDestruction(Messaging messaging, String name) {
    List<String> databases = databaseTypes.stream().flatMap(this::namesOf).toList();
    for (String pool : namesOf(Executor.class).toList()) {
      beans.registerDependentBean(name, pool);
      databases.forEach(each -> beans.registerDependentBean(each, pool));
    }
    if (!(messaging instanceof BrokerMessaging)) { // only closing ends the callbacks of a wrapper
      databases.forEach(each -> beans.registerDependentBean(each, name));
    }
  }

  private Stream<String> namesOf(Class<?> type) {
    return Stream.of(beans.getBeanNamesForType(type, false, false));
  }
}
