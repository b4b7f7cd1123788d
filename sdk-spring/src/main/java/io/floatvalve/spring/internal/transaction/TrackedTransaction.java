package io.floatvalve.spring.internal.transaction;

import io.floatvalve.jdbc.internal.transaction.GuardedConnection;
import io.floatvalve.jdbc.internal.transaction.Transactions;
import java.sql.Connection;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.TransactionSynchronization;

/**
 * One transaction of Spring. It counts as alive during the commit, because JPA then flushes and
 * calls entity listeners. It ends before any other callback learns of the outcome. Used by one
 * thread.
 */
final class TrackedTransaction implements Transactions.Open, TransactionSynchronization {
  final PlatformTransactionManager manager;
  final boolean readOnly;
  private final ConnectionHolder holder;
  private final Set<Runnable> wakeUps = new HashSet<>();
  private @Nullable Connection guarded;
  private boolean alive = true;

  TrackedTransaction(
      PlatformTransactionManager manager, ConnectionHolder holder, boolean readOnly) {
    this.manager = manager;
    this.holder = holder;
    this.readOnly = readOnly;
  }

  boolean isAlive() {
    return alive;
  }

  boolean hasHandedOut(Connection connection) {
    return guarded != null && guarded.equals(connection);
  }

  @Override
  public Connection connection() {
    if (guarded == null) {
      guarded = GuardedConnection.of(holder.getConnection());
    }
    return guarded;
  }

  @Override
  public void afterCommit(Runnable task) {
    wakeUps.add(task);
  }

  @Override
  public void afterCommit() {
    end();
  }

  @Override
  public void afterCompletion(int status) {
    end();
  }

  /** Also wakes the relay after a failure, because a commit that has thrown may have succeeded. */
  void end() {
    if (alive) {
      alive = false;
      wakeUps.forEach(Runnable::run);
    }
  }

  @Override
  public int getOrder() {
    return HIGHEST_PRECEDENCE;
  }
}
