package io.floatvalve.spring.internal.transaction;

import io.floatvalve.Publisher;
import io.floatvalve.internal.event.Printable;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Warns once for each name of a plain publisher that is called in a writing database transaction.
 * Thread-safe.
 */
public final class PublishWarnings {
  /** A service may open a publisher for each of its tenants. */
  private static final int MAX_WARNINGS = 20;

  private final Set<String> warned = ConcurrentHashMap.newKeySet();

  /** Must be called on the thread that publishes. */
  public void check(String publisher) {
    if (!TransactionSynchronizationManager.isActualTransactionActive()
        || warned.contains(publisher)
        || warned.size() >= MAX_WARNINGS) {
      return;
    }
    TrackedTransaction writing = writingTransaction();
    if (writing != null && warned.add(publisher)) {
      String name = writing.execution.getTransactionName();
      LoggerFactory.getLogger(Publisher.class)
          .warn(
              "Publisher '{}' was called in a database transaction{}. Its message leaves at once,"
                  + " so it can arrive before the commit, or despite a rollback. To publish only"
                  + " what commits, add floatvalve-jdbc and open the publisher with the Outbox bean.",
              Printable.text(publisher),
              name.isEmpty() ? "" : " of " + Printable.text(name));
    }
  }

  private static @Nullable TrackedTransaction writingTransaction() {
    for (Object each : TransactionSynchronizationManager.getResourceMap().values()) {
      TrackedTransaction transaction =
          each instanceof ConnectionHolder holder ? TransactionTracker.on(holder) : null;
      if (transaction != null && transaction.isAlive() && !transaction.execution.isReadOnly()) {
        return transaction;
      }
    }
    return null;
  }
}
