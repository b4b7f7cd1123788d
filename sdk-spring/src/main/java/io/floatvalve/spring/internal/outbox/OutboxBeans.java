package io.floatvalve.spring.internal.outbox;

import io.floatvalve.jdbc.Outbox;
import io.floatvalve.jdbc.internal.framework.ManagedOutbox;
import io.floatvalve.spring.internal.properties.FloatvalveProperties;
import io.floatvalve.spring.internal.transaction.SpringTransactions;
import io.floatvalve.spring.internal.transaction.TransactionManagers;
import io.floatvalve.spring.internal.transaction.TransactionTracker;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.springframework.beans.factory.BeanFactoryUtils;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.support.AbstractBeanDefinition;
import org.springframework.beans.factory.support.MergedBeanDefinitionPostProcessor;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.boot.jdbc.metadata.DataSourcePoolMetadataProvider;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;
import org.springframework.util.function.SingletonSupplier;

/**
 * Connects each {@link Outbox} bean to Spring's transactions and properties, whether the starter or
 * the application has defined it.
 */
public final class OutboxBeans
    implements MergedBeanDefinitionPostProcessor, SmartInitializingSingleton {
  private final ListableBeanFactory beans;

  public OutboxBeans(ListableBeanFactory beans) {
    this.beans = beans;
  }

  /**
   * Leaves the closing to {@code Messaging}. That happens after the last jobs have published,
   * before the database closes, and within the common timeout.
   */
  @Override
  public void postProcessMergedBeanDefinition(
      RootBeanDefinition definition, Class<?> type, String name) {
    if (Outbox.class.isAssignableFrom(type)
        && AbstractBeanDefinition.INFER_METHOD.equals(definition.getDestroyMethodName())) {
      definition.setDestroyMethodName("");
    }
  }

  @Override
  public Object postProcessBeforeInitialization(Object bean, String name) {
    if (bean instanceof ManagedOutbox outbox) {
      DataSource dataSource = outbox.dataSource();
      // The manager is looked up later, because its entity listeners may depend on the outbox.
      outbox.useTransactions(
          new SpringTransactions(
              dataSource,
              SingletonSupplier.of(() -> new TransactionManagers(beans).of(dataSource)),
              TransactionDefinition.withDefaults()));
      outbox.setPoolSize(() -> poolSize(dataSource));
      Optional.ofNullable(beans.getBean(FloatvalveProperties.class).jdbc().inboxRetention())
          .ifPresent(outbox::setInboxRetention);
    }
    return bean;
  }

  private OptionalInt poolSize(DataSource dataSource) {
    return beans.getBeanProvider(DataSourcePoolMetadataProvider.class).stream()
        .flatMap(each -> Stream.ofNullable(each.getDataSourcePoolMetadata(dataSource)))
        .flatMap(pool -> Stream.ofNullable(pool.getMax()))
        .mapToInt(Integer::intValue)
        .filter(size -> size > 0)
        .findFirst();
  }

  /** Covers the managers of a parent context, and those that another post processor has needed. */
  @Override
  public void afterSingletonsInstantiated() {
    BeanFactoryUtils.beansOfTypeIncludingAncestors(
            beans, AbstractPlatformTransactionManager.class, false, false)
        .values()
        .forEach(TransactionTracker::attachTo);
  }
}
