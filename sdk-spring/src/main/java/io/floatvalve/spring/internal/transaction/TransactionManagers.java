package io.floatvalve.spring.internal.transaction;

import java.lang.reflect.Method;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.NoSuchBeanDefinitionException;
import org.springframework.beans.factory.annotation.BeanFactoryAnnotationUtils;
import org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionManager;
import org.springframework.transaction.annotation.TransactionManagementConfigurer;
import org.springframework.util.ReflectionUtils;

/** Finds the transaction managers of the application by the same rules as Spring. */
public record TransactionManagers(ListableBeanFactory beans) {
  /** Returns the one for {@code @Transactional("qualifier")}. */
  public Optional<TransactionManager> qualified(String qualifier) {
    try {
      return Optional.of(
          BeanFactoryAnnotationUtils.qualifiedBeanOfType(
              beans, TransactionManager.class, qualifier));
    } catch (NoSuchBeanDefinitionException e) {
      return Optional.empty();
    }
  }

  /** Returns the one for a plain {@code @Transactional}. */
  public Optional<TransactionManager> byDefault() {
    return Optional.ofNullable(
            beans.getBeanProvider(TransactionManagementConfigurer.class).getIfUnique())
        .map(TransactionManagementConfigurer::annotationDrivenTransactionManager)
        .or(
            () ->
                Optional.ofNullable(beans.getBeanProvider(TransactionManager.class).getIfUnique()));
  }

  /** Prefers the default one, and creates one if the application has none for this database. */
  public PlatformTransactionManager of(DataSource dataSource) {
    return Stream.concat(
            byDefault().stream(), beans.getBeanProvider(TransactionManager.class).stream())
        .filter(each -> manages(each, dataSource))
        .map(PlatformTransactionManager.class::cast)
        .findFirst()
        .orElseGet(
            () -> {
              var manager = new JdbcTransactionManager(dataSource);
              TransactionTracker.attachTo(manager);
              return manager;
            });
  }

  /** The managers for JDBC, JPA and Hibernate have the same getter, but no common type for it. */
  public static boolean manages(TransactionManager manager, DataSource dataSource) {
    Method getter = ReflectionUtils.findMethod(manager.getClass(), "getDataSource");
    return manager instanceof PlatformTransactionManager
        && getter != null
        && target(dataSource).equals(ReflectionUtils.invokeMethod(getter, manager));
  }

  /** Returns the object under which a manager binds its connections. */
  static DataSource target(DataSource dataSource) {
    return dataSource instanceof TransactionAwareDataSourceProxy proxy
        ? Objects.requireNonNull(proxy.getTargetDataSource())
        : dataSource;
  }
}
