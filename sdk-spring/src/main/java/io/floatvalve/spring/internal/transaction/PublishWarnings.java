package io.floatvalve.spring.internal.transaction;

import io.floatvalve.Publisher;
import io.floatvalve.internal.event.Printable;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import javax.sql.DataSource;
import org.slf4j.LoggerFactory;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Warns once for each name of a plain publisher that is called in a writing database transaction.
 *
 * <p>Spring's flags still show a transaction after its commit. So a call only registers a callback
 * for the moment before the transaction ends, which never comes if it has ended. Thread-safe.
 */
public final class PublishWarnings {
  private final Set<String> warned = ConcurrentHashMap.newKeySet();

  /** Returns the task for each call of a publisher. It needs spring-tx. */
  public Runnable checkFor(String publisher) {
    return new Check(publisher);
  }

  private final class Check implements Runnable, TransactionSynchronization {
    private final String publisher;

    Check(String publisher) {
      this.publisher = publisher;
    }

    @Override
    public void run() {
      if (TransactionSynchronizationManager.isSynchronizationActive()
          && TransactionSynchronizationManager.isActualTransactionActive()
          && !TransactionSynchronizationManager.isCurrentTransactionReadOnly()
          && !warned.contains(publisher)) {
        TransactionSynchronizationManager.registerSynchronization(this); // Spring keeps a set
      }
    }

    @Override
    public void beforeCompletion() {
      if (usesDatabase() && warned.add(publisher)) {
        String name = TransactionSynchronizationManager.getCurrentTransactionName();
        LoggerFactory.getLogger(Publisher.class)
            .warn(
                "Publisher '{}' was called in a database transaction{}. Its message leaves at once,"
                    + " so it can arrive before the commit, or despite a rollback. To publish only"
                    + " what commits, add floatvalve-jdbc and open the publisher with the Outbox bean.",
                Printable.text(publisher),
                name == null ? "" : " of " + Printable.text(name));
      }
    }

    private static boolean usesDatabase() {
      return TransactionSynchronizationManager.getResourceMap().keySet().stream()
          .anyMatch(DataSource.class::isInstance);
    }
  }
}
