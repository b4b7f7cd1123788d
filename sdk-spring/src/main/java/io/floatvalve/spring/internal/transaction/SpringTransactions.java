package io.floatvalve.spring.internal.transaction;

import io.floatvalve.jdbc.OutboxPublisher;
import io.floatvalve.jdbc.internal.table.Sql;
import io.floatvalve.jdbc.internal.transaction.GuardedConnection;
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
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Lets an outbox join and begin Spring's transactions on one {@code DataSource}. Thread-safe. */
public final class SpringTransactions implements Transactions {
  private record Joined(ConnectionHolder holder, TrackedTransaction transaction) implements Open {
    @Override
    public Connection connection() {
      return holder.getConnection();
    }

    @Override
    public void afterCommit(Runnable task) {
      transaction.runAtEnd(task);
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

  private @Nullable Joined alive() {
    ConnectionHolder holder = holder();
    TrackedTransaction transaction = TransactionTracker.on(holder);
    return holder != null && transaction != null && transaction.isAlive()
        ? new Joined(holder, transaction)
        : null;
  }

  @Override
  public @Nullable Open current() {
    return alive();
  }

  @Override
  public @Nullable Open owning(Connection connection, String publisher) {
    if (!isBound(connection)) {
      return null;
    }
    Joined joined = alive();
    if (joined == null) {
      throw missing(publisher);
    }
    if (joined.transaction.execution.isReadOnly()) {
      throw new IllegalStateException(
          publisher + ": the transaction is read-only, but the outbox must insert a row");
    }
    return joined;
  }

  private boolean isBound(Connection connection) {
    ConnectionHolder holder = holder();
    return holder != null
        && holder.getConnectionHandle() != null
        && DataSourceUtils.getTargetConnection(GuardedConnection.targetOf(connection))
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
                + " Replace @TransactionalEventListener by @EventListener, which runs in the"
                + " transaction. The phase BEFORE_COMMIT does too, but misses events that are"
                + " raised during the commit");
    // Spring does not pass on what a callback throws after the end of its transaction.
    LoggerFactory.getLogger(OutboxPublisher.class).error("{}", ended.getMessage());
    return ended;
  }

  @Override
  public <E extends Exception> void run(Work<E> work) throws SQLException, E {
    Joined outer = alive();
    if (outer != null) {
      PlatformTransactionManager ofOuter = outer.transaction.manager;
      TransactionStatus status = ofOuter.getTransaction(TransactionDefinition.withDefaults());
      runOrRollBack(ofOuter, status, work);
      ofOuter.commit(status);
      return;
    }
    this.<E>runChecked(
        connection -> {
          Sql.markBeginning(connection);
          work.run(connection);
        },
        Sql::requireWhole);
  }

  @Override
  public <E extends Exception> void runChecked(Work<E> work, Work<RuntimeException> check)
      throws SQLException, E {
    PlatformTransactionManager chosen = manager.get();
    TransactionStatus status = chosen.getTransaction(own);
    var last = new LastCheck(status, check);
    this.<E>runOrRollBack(
        chosen,
        status,
        connection -> {
          work.run(connection);
          last.schedule(connection);
        });
    last.commit(chosen);
  }

  /** A {@code TransactionTemplate} would replace the work's exception by that of the rollback. */
  private <E extends Exception> void runOrRollBack(
      PlatformTransactionManager chosen, TransactionStatus status, Work<E> work)
      throws SQLException, E {
    try {
      Open begun = alive();
      if (begun == null) {
        throw new IllegalStateException(
            chosen.getClass().getName()
                + " has begun a transaction without a JDBC connection of the outbox's DataSource");
      }
      work.run(GuardedConnection.of(begun.connection()));
    } catch (Throwable e) { // the code of the application can throw anything
      try {
        chosen.rollback(status);
      } catch (RuntimeException rollbackFailure) {
        e.addSuppressed(rollbackFailure);
      }
      throw e;
    }
  }
}
