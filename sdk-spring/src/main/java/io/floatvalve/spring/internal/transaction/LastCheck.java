package io.floatvalve.spring.internal.transaction;

import io.floatvalve.jdbc.internal.table.Sql;
import io.floatvalve.jdbc.internal.transaction.GuardedConnection;
import io.floatvalve.jdbc.internal.transaction.Transactions.Work;
import java.sql.Connection;
import java.sql.SQLException;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionStatus;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Runs a check after all code of the application in one transaction. That includes the event
 * listeners that Spring calls before the commit, and the entity listeners of JPA's flush.
 */
final class LastCheck {
  private final TransactionStatus status;
  private final Work<RuntimeException> check;
  private @Nullable SQLException failure;
  private boolean passed;

  LastCheck(TransactionStatus status, Work<RuntimeException> check) {
    this.status = status;
    this.check = check;
  }

  /** Must be called after the work, so that the callbacks of the work come first. */
  void schedule(Connection connection) throws SQLException {
    if (!TransactionSynchronizationManager.isSynchronizationActive()) {
      run(connection);
      return;
    }
    TransactionSynchronizationManager.registerSynchronization(
        new TransactionSynchronization() {
          @Override
          public void beforeCommit(boolean readOnly) {
            try {
              run(connection);
            } catch (SQLException e) {
              failure = e;
              throw new IllegalStateException("the transaction must not commit", e);
            }
          }

          @Override
          public void afterCompletion(int outcome) {
            if (outcome == STATUS_UNKNOWN && !passed) {
              rollBack(connection);
            }
          }
        });
  }

  private void run(Connection connection) throws SQLException {
    status.flush();
    check.run(connection);
    passed = true;
  }

  /**
   * If a callback throws a {@code TransactionException} before the commit, Spring does not roll
   * back. It would then commit by switching auto-commit on, although the work has failed.
   */
  private static void rollBack(Connection connection) {
    try {
      GuardedConnection.targetOf(connection).rollback();
    } catch (SQLException e) {
      LoggerFactory.getLogger(LastCheck.class).debug("the connection is lost: {}", Sql.describe(e));
    }
  }

  /** Throws the check's own exception, even if Spring has replaced it by that of the rollback. */
  void commit(PlatformTransactionManager manager) throws SQLException {
    try {
      manager.commit(status);
    } catch (RuntimeException e) {
      if (failure != null) {
        throw failure;
      }
      throw e;
    }
  }
}
