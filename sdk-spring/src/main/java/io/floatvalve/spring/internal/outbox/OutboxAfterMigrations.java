package io.floatvalve.spring.internal.outbox;

import java.util.Set;
import org.springframework.boot.sql.init.dependency.AbstractBeansOfTypeDependsOnDatabaseInitializationDetector;
import org.springframework.util.ClassUtils;

/**
 * Lets each {@code Outbox} bean wait for Flyway, Liquibase and {@code schema.sql}. Spring Boot also
 * loads this class in applications without floatvalve-jdbc.
 */
final class OutboxAfterMigrations
    extends AbstractBeansOfTypeDependsOnDatabaseInitializationDetector {
  private static final String OUTBOX = "io.floatvalve.jdbc.Outbox";

  @Override
  protected Set<Class<?>> getDependsOnDatabaseInitializationBeanTypes() {
    ClassLoader loader = getClass().getClassLoader();
    return ClassUtils.isPresent(OUTBOX, loader)
        ? Set.of(ClassUtils.resolveClassName(OUTBOX, loader))
        : Set.of();
  }
}
