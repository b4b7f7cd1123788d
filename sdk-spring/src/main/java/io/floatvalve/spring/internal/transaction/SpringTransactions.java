package io.floatvalve.spring.internal.transaction;

import io.floatvalve.jdbc.OutboxPublisher;
import io.floatvalve.jdbc.internal.transaction.Transactions;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.function.Supplier;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.TransactionStatus;
import org.springframework.transaction.support.DefaultTransactionDefinition;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Lets an outbox join and begin Spring's transactions on one {@code DataSource}. Thread-safe. */
public final class SpringTransactions implements Transactions {
  /** Carries the exception of a check through Spring's callbacks. */
  private static final class FailedCheck extends RuntimeException {
    private static final long serialVersionUID = 1;
    final SQLException failure;

    FailedCheck(SQLException failure) {
      super(failure);
      this.failure = failure;
    }
  }

  private final DataSource dataSource;
  private final Supplier<PlatformTransactionManager> manager;
  private final DefaultTransactionDefinition own;

  /**
   * Creates an object that begins its own transactions with this manager and these settings. It
   * joins those of any manager.
   */
  public SpringTransactions(
      DataSource dataSource,
      Supplier<PlatformTransactionManager> manager,
      TransactionDefinition settings) {
    this.dataSource = TransactionManagers.target(dataSource);
    this.manager = manager;
    own = new DefaultTransactionDefinition(settings);
    // REQUIRED would join a transaction that has committed, and whose callbacks are running.
    own.setPropagationBehavior(TransactionDefinition.PROPAGATION_REQUIRES_NEW);
  }

  private @Nullable ConnectionHolder holder() {
    return (ConnectionHolder) TransactionSynchronizationManager.getResource(dataSource);
  }

  private @Nullable TrackedTransaction alive() {
    TrackedTransaction transaction = TransactionTracker.on(holder());
    return transaction != null && transaction.isAlive() ? transaction : null;
  }

  @Override
  public @Nullable Open current() {
    return alive();
  }

  @Override
  public @Nullable Open owning(Connection connection, String publisher) {
    TrackedTransaction transaction = alive();
    if ((transaction == null || !transaction.hasHandedOut(connection)) && !isBound(connection)) {
      return null;
    }
    if (transaction == null) {
      throw missing(publisher);
    }
    if (transaction.readOnly) {
      throw new IllegalStateException(
          publisher + ": the transaction is read-only, but the outbox must insert a row");
    }
    return transaction;
  }

  private boolean isBound(Connection connection) {
    ConnectionHolder holder = holder();
    return holder != null
        && holder.getConnectionHandle() != null
        && DataSourceUtils.getTargetConnection(connection)
            .equals(DataSourceUtils.getTargetConnection(holder.getConnection()));
  }

  @Override
  public RuntimeException missing(String publisher) {
    if (TransactionTracker.on(holder()) == null) {
      return new IllegalStateException(
          publisher
              + ": this thread has no transaction on the DataSource of the outbox. Publish in a"
              + " @Transactional method that is called from another bean, and whose transaction"
              + " manager is a bean for that DataSource. A transaction does not extend to other"
              + " threads, such as those of @Async");
    }
    var ended =
        new IllegalStateException(
            publisher
                + ": the message is not published, because the transaction has already ended."
                + " Publish before the commit, as in @TransactionalEventListener(phase ="
                + " BEFORE_COMMIT)");
    // Spring does not pass on what a callback throws after the end of its transaction.
    LoggerFactory.getLogger(OutboxPublisher.class).error("{}", ended.getMessage());
    return ended;
  }

  @Override
  public <E extends Exception> void run(Work<E> work) throws SQLException, E {
    TrackedTransaction outer = alive();
    if (outer == null) {
      runIn(manager.get(), own, work);
    } else {
      runIn(outer.manager, TransactionDefinition.withDefaults(), work);
    }
  }

  @Override
  public <E extends Exception> void runChecked(Work<E> work, Work<RuntimeException> check)
      throws SQLException, E {
    try {
      this.<E>runIn(
          manager.get(),
          own,
          connection -> {
            work.run(connection);
            runLastBeforeCommit(check, connection);
          });
    } catch (FailedCheck e) {
      throw e.failure;
    }
  }

  /** The callbacks that the work has registered, such as event listeners, are part of it. */
  private static void runLastBeforeCommit(Work<RuntimeException> check, Connection connection)
      throws SQLException {
    if (!TransactionSynchronizationManager.isSynchronizationActive()) {
      check.run(connection);
      return;
    }
    TransactionSynchronizationManager.registerSynchronization(
        new TransactionSynchronization() {
          @Override
          public void beforeCommit(boolean readOnly) {
            try {
              check.run(connection);
            } catch (SQLException e) {
              throw new FailedCheck(e);
            }
          }
        });
  }

  /** A {@code TransactionTemplate} would replace the work's exception by that of the rollback. */
  private <E extends Exception> void runIn(
      PlatformTransactionManager chosen, TransactionDefinition definition, Work<E> work)
      throws SQLException, E {
    TransactionStatus status = chosen.getTransaction(definition);
    try {
      Open begun = alive();
      if (begun == null) {
        throw new IllegalStateException(
            chosen.getClass().getName()
                + " has begun a transaction without a JDBC connection of the outbox's DataSource");
      }
      work.run(begun.connection());
    } catch (Throwable e) { // the code of the application can throw anything
      try {
        chosen.rollback(status);
      } catch (RuntimeException rollbackFailure) {
        e.addSuppressed(rollbackFailure);
      }
      throw e;
    }
    chosen.commit(status);
  }
}
