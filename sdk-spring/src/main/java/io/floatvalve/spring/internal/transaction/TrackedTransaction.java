package io.floatvalve.spring.internal.transaction;

import java.util.HashSet;
import java.util.Set;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.support.TransactionSynchronization;

/**
 * One transaction of Spring. It counts as alive during the commit, because JPA then flushes and
 * calls entity listeners. It ends before any other callback learns of the outcome. Used by one
 * thread.
 */
final class TrackedTransaction implements TransactionSynchronization {
  final PlatformTransactionManager manager;
  final TransactionExecution execution;
  private final Set<Runnable> atEnd = new HashSet<>();
  private boolean alive = true;

  TrackedTransaction(PlatformTransactionManager manager, TransactionExecution execution) {
    this.manager = manager;
    this.execution = execution;
  }

  boolean isAlive() {
    return alive;
  }

  /** Also runs the task after a failure, because a commit that has thrown may have succeeded. */
  void runAtEnd(Runnable task) {
    atEnd.add(task);
  }

  @Override
  public void afterCommit() {
    end();
  }

  @Override
  public void afterCompletion(int status) {
    end();
    if (status == STATUS_UNKNOWN) { // Spring may not call the tracker again
      TransactionTracker.forget(execution);
    }
  }

  void end() {
    if (alive) {
      alive = false;
      atEnd.forEach(Runnable::run);
    }
  }

  @Override
  public int getOrder() {
    return HIGHEST_PRECEDENCE;
  }
}
