package io.floatvalve.spring.internal.outbox;

import io.floatvalve.jdbc.Outbox;
import io.floatvalve.jdbc.internal.framework.ManagedOutbox;
import io.floatvalve.spring.internal.transaction.SpringTransactions;
import io.floatvalve.spring.internal.transaction.TransactionManagers;
import io.floatvalve.spring.internal.transaction.TransactionTracker;
import javax.sql.DataSource;
import org.springframework.beans.factory.BeanFactoryUtils;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.support.AbstractBeanDefinition;
import org.springframework.beans.factory.support.MergedBeanDefinitionPostProcessor;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;
import org.springframework.util.function.SingletonSupplier;

/**
 * Connects each {@link Outbox} bean to Spring's transactions, whether the starter or the
 * application has defined it.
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
    if (bean instanceof AbstractPlatformTransactionManager manager) {
      TransactionTracker.attachTo(manager);
    } else if (bean instanceof ManagedOutbox outbox) {
      DataSource dataSource = outbox.dataSource();
      // The manager is looked up later, because its entity listeners may depend on the outbox.
      outbox.useTransactions(
          new SpringTransactions(
              dataSource,
              SingletonSupplier.of(() -> new TransactionManagers(beans).of(dataSource)),
              TransactionDefinition.withDefaults()));
    }
    return bean;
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
