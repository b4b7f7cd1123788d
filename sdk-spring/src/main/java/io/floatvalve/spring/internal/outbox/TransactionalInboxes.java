package io.floatvalve.spring.internal.outbox;

import io.floatvalve.BatchHandler;
import io.floatvalve.Messaging;
import io.floatvalve.jdbc.Outbox;
import io.floatvalve.jdbc.internal.framework.ManagedOutbox;
import io.floatvalve.spring.internal.argument.ListenerMethod;
import io.floatvalve.spring.internal.connection.MessagingBeans;
import io.floatvalve.spring.internal.listener.Inboxes;
import io.floatvalve.spring.internal.transaction.SpringTransactions;
import io.floatvalve.spring.internal.transaction.TransactionManagers;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.config.EmbeddedValueResolver;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.TransactionManager;
import org.springframework.transaction.annotation.AnnotationTransactionAttributeSource;
import org.springframework.transaction.interceptor.NoRollbackRuleAttribute;
import org.springframework.transaction.interceptor.RuleBasedTransactionAttribute;
import org.springframework.transaction.interceptor.TransactionAttribute;
import org.springframework.transaction.support.DefaultTransactionDefinition;
import org.springframework.util.StringUtils;

/**
 * Puts a listener behind the inbox. The inbox begins the transaction that the method's own {@code
 * Transactional} annotation describes, and the method's proxy then joins it.
 */
public final class TransactionalInboxes implements Inboxes {
  private final ConfigurableListableBeanFactory beans;
  private final TransactionManagers managers;
  private final AnnotationTransactionAttributeSource annotations =
      new AnnotationTransactionAttributeSource(/* publicMethodsOnly= */ false);

  public TransactionalInboxes(ConfigurableListableBeanFactory beans) {
    this.beans = beans;
    managers = new TransactionManagers(beans);
    annotations.setEmbeddedValueResolver(new EmbeddedValueResolver(beans));
  }

  @Override
  public <T> BatchHandler<T> around(ListenerMethod listener, BatchHandler<T> handler) {
    List<ManagedOutbox> outboxes = outboxes();
    Optional<TransactionAttribute> attribute =
        Optional.ofNullable(
            annotations.getTransactionAttribute(listener.declared(), listener.beanClass()));
    attribute.ifPresent(TransactionalInboxes::requireOneWritingTransaction);
    TransactionManager manager =
        attribute
            .flatMap(each -> namedManager(each, listener.beanClass()))
            .or(managers::byDefault)
            .orElseThrow(
                () ->
                    new IllegalArgumentException(
                        "inbox = true needs a transaction manager, and the application has none or"
                            + " several. Name one in @Transactional(\"...\") on this method"));
    ManagedOutbox outbox = outboxOf(manager, outboxes);
    var settings =
        attribute
            .map(DefaultTransactionDefinition::new)
            .orElseGet(DefaultTransactionDefinition::new);
    settings.setName(listener.beanClass().getName() + "." + listener.declared().getName());
    return outbox.inbox(
        new SpringTransactions(
            outbox.dataSource(), () -> (PlatformTransactionManager) manager, settings),
        (deliveries, connection) -> handler.handle(deliveries));
  }

  /** Returns those for the broker that listeners use. */
  private List<ManagedOutbox> outboxes() {
    Object messaging = MessagingBeans.unwrap(beans.getBean(Messaging.class)).orElse(null);
    List<ManagedOutbox> found =
        beans.getBeanProvider(Outbox.class).stream()
            .map(each -> Objects.requireNonNullElse(AopProxyUtils.getSingletonTarget(each), each))
            .flatMap(each -> each instanceof ManagedOutbox own ? Stream.of(own) : Stream.empty())
            .filter(each -> each.messaging().equals(messaging))
            .toList();
    if (found.isEmpty()) {
      throw new IllegalArgumentException(
          "inbox = true needs an Outbox bean for the primary Messaging bean. The starter creates"
              + " one if there is a single or primary DataSource, unless floatvalve.jdbc.enabled is"
              + " false. Or define a bean that returns Outbox.create(dataSource, messaging)");
    }
    return found;
  }

  private static void requireOneWritingTransaction(TransactionAttribute attribute) {
    if (attribute.getPropagationBehavior() != TransactionDefinition.PROPAGATION_REQUIRED) {
      throw unsuitable("propagation", "the method must run in the transaction of the inbox");
    }
    if (attribute.isReadOnly()) {
      throw unsuitable("readOnly", "the inbox inserts a row");
    }
    if (attribute instanceof RuleBasedTransactionAttribute rules
        && rules.getRollbackRules().stream().anyMatch(NoRollbackRuleAttribute.class::isInstance)) {
      throw unsuitable("noRollbackFor", "each exception rolls back, so that it can be retried");
    }
  }

  private static IllegalArgumentException unsuitable(String setting, String reason) {
    return new IllegalArgumentException(
        "with inbox = true, %s. Remove %s from its @Transactional, or give the method its own annotation if that is on the class"
            .formatted(reason, setting));
  }

  private Optional<TransactionManager> namedManager(TransactionAttribute attribute, Class<?> type) {
    String name = attribute.getQualifier();
    if (name != null && StringUtils.hasText(name)) {
      return Optional.of(
          managers
              .qualified(name)
              .orElseThrow(
                  () ->
                      new IllegalArgumentException(
                          "its @Transactional names '"
                              + name
                              + "', which is no transaction manager")));
    }
    return Optional.ofNullable(AnnotationUtils.getAnnotation(type, Qualifier.class))
        .flatMap(ofClass -> managers.qualified(ofClass.value()));
  }

  private static ManagedOutbox outboxOf(TransactionManager manager, List<ManagedOutbox> outboxes) {
    return outboxes.stream()
        .filter(each -> TransactionManagers.manages(manager, each.dataSource()))
        .findFirst()
        .orElseThrow(
            () ->
                new IllegalArgumentException(
                    "the inbox must be in the database of the method's transaction, but no Outbox"
                        + " bean has the DataSource of its "
                        + manager.getClass().getSimpleName()
                        + ". Define an Outbox bean for that DataSource, or name another manager in"
                        + " @Transactional(\"...\") on this method"));
  }
}
