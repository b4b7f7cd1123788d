package io.floatvalve.spring;

import io.floatvalve.Messaging;
import io.floatvalve.jdbc.Outbox;
import io.floatvalve.jdbc.OutboxPublisher;
import io.floatvalve.jdbc.internal.framework.ManagedOutbox;
import io.floatvalve.jdbc.internal.table.TableCreation;
import io.floatvalve.spring.internal.connection.MessagingBeans;
import io.floatvalve.spring.internal.outbox.OutboxBeans;
import io.floatvalve.spring.internal.outbox.TransactionalInboxes;
import io.floatvalve.spring.internal.properties.FloatvalveProperties;
import io.floatvalve.spring.internal.properties.FloatvalveProperties.InitializeSchema;
import javax.sql.DataSource;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.LazyInitializationExcludeFilter;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.autoconfigure.condition.ConditionalOnSingleCandidate;
import org.springframework.boot.jdbc.metadata.DataSourcePoolMetadataProvider;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.datasource.ConnectionHolder;

/** Creates an {@link Outbox} bean for the application's only or primary {@link DataSource}. */
@AutoConfiguration(
    after = FloatvalveAutoConfiguration.class,
    afterName = {
      "org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration",
      "org.springframework.boot.autoconfigure.jdbc.DataSourceAutoConfiguration"
    })
@ConditionalOnClass({Outbox.class, ConnectionHolder.class, DataSourcePoolMetadataProvider.class})
@ConditionalOnBean(MessagingLifecycle.class)
final class FloatvalveOutboxAutoConfiguration {
  @Bean
  static OutboxBeans floatvalveOutboxBeans(ConfigurableListableBeanFactory beans) {
    return new OutboxBeans(beans);
  }

  /** The relay must send the rows of an earlier run, and needs the settings of the publishers. */
  @Bean
  static LazyInitializationExcludeFilter floatvalveOutboxIsNotLazy() {
    return LazyInitializationExcludeFilter.forBeanTypes(Outbox.class, OutboxPublisher.class);
  }

  @Bean
  TransactionalInboxes floatvalveInboxes(ConfigurableListableBeanFactory beans) {
    return new TransactionalInboxes(beans);
  }

  @Bean
  @ConditionalOnMissingBean
  @ConditionalOnSingleCandidate(DataSource.class)
  @ConditionalOnProperty(name = "floatvalve.jdbc.enabled", matchIfMissing = true)
  Outbox floatvalveOutbox(
      DataSource dataSource, Messaging messaging, FloatvalveProperties properties) {
    Messaging own = MessagingBeans.unwrap(messaging).map(Messaging.class::cast).orElse(messaging);
    Outbox.Builder builder = Outbox.builder(dataSource, own);
    InitializeSchema mode = properties.jdbc().initializeSchema();
    ((ManagedOutbox.Builder) builder)
        .tableCreation(
            new TableCreation(
                url ->
                    mode == InitializeSchema.ALWAYS
                        || (mode == InitializeSchema.EMBEDDED && url.contains(":h2:mem")),
                "set floatvalve.jdbc.initialize-schema=always"));
    return builder.build();
  }
}
