package io.floatvalve.spring.internal.transaction;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.jdbc.datasource.JdbcTransactionObjectSupport;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;
import org.springframework.transaction.support.DefaultTransactionStatus;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Records which connections have a transaction of one manager. Spring's own flags cannot tell: they
 * still show a transaction after its commit, and Spring also binds a connection to the thread in
 * the transaction of another database. With a pool without auto-commit, a row would vanish in both
 * cases.
 *
 * <p>The record is bound to the thread with the connection's holder as its key. So it is out of
 * reach while its transaction is suspended. Thread-safe.
 */
public final class TransactionTracker implements TransactionExecutionListener {
  private final PlatformTransactionManager manager;

  private TransactionTracker(PlatformTransactionManager manager) {
    this.manager = manager;
  }

  /** Returns a post processor that attaches a tracker to each manager. */
  public static BeanPostProcessor forAllBeans() {
    return new BeanPostProcessor() {
      @Override
      public Object postProcessBeforeInitialization(Object bean, String name) {
        if (bean instanceof AbstractPlatformTransactionManager manager) {
          attachTo(manager);
        }
        return bean;
      }
    };
  }

  /** Begins to track the transactions of a manager, unless that has happened before. */
  public static void attachTo(AbstractPlatformTransactionManager manager) {
    if (AopUtils.isAopProxy(manager)) {
      return; // its final methods would not reach the target, which is tracked as a bean
    }
    List<TransactionExecutionListener> all =
        new ArrayList<>(manager.getTransactionExecutionListeners());
    if (all.stream().noneMatch(TransactionTracker.class::isInstance)) {
      all.add(0, new TransactionTracker(manager));
      manager.setTransactionExecutionListeners(all);
    }
  }

  /** Returns the transaction of this thread on a connection, even if it has just ended. */
  static @Nullable TrackedTransaction on(@Nullable ConnectionHolder holder) {
    return holder == null
        ? null
        : (TrackedTransaction) TransactionSynchronizationManager.getResource(holder);
  }

  @Override
  public void afterBegin(TransactionExecution execution, @Nullable Throwable failure) {
    ConnectionHolder holder = holderOf(execution);
    if (failure == null && holder != null && on(holder) == null) {
      var transaction = new TrackedTransaction(manager, execution);
      TransactionSynchronizationManager.bindResource(holder, transaction);
      if (TransactionSynchronizationManager.isSynchronizationActive()) {
        TransactionSynchronizationManager.registerSynchronization(transaction);
      }
    }
  }

  @Override
  public void afterCommit(TransactionExecution execution, @Nullable Throwable failure) {
    forget(execution);
  }

  @Override
  public void afterRollback(TransactionExecution execution, @Nullable Throwable failure) {
    forget(execution);
  }

  static void forget(TransactionExecution execution) {
    ConnectionHolder holder = holderOf(execution);
    TrackedTransaction transaction = on(holder);
    if (holder != null && transaction != null && transaction.execution.equals(execution)) {
      TransactionSynchronizationManager.unbindResource(holder);
      transaction.end();
    }
  }

  /** Returns null for a savepoint, and for a transaction without a JDBC connection. */
  private static @Nullable ConnectionHolder holderOf(TransactionExecution execution) {
    return execution instanceof DefaultTransactionStatus status
            && status.isNewTransaction()
            && status.getTransaction() instanceof JdbcTransactionObjectSupport jdbc
            && jdbc.hasConnectionHolder()
        ? jdbc.getConnectionHolder()
        : null;
  }
}
