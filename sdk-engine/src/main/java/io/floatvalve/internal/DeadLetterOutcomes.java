package io.floatvalve.internal;

import io.floatvalve.DeadLetters;
import io.floatvalve.MessagingException;
import io.floatvalve.internal.event.Printable;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.DeadLetterReader;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Counts how many dead letters one call has replayed or deleted, and how many it could not. It
 * forwards the progress to the application's listener, whose exceptions must not disturb the call.
 * At the end, it returns the count, or throws an exception that says how far the call got and why
 * it failed.
 */
final class DeadLetterOutcomes implements DeadLetterReader.Listener {
  private static final Logger LOG = LoggerFactory.getLogger(DeadLetters.class);

  private final String verb;
  private final String name;
  private final DeadLetters.Listener listener;
  private final Runnable commit;
  private @Nullable Throwable rollback; // what the application has thrown since its last commit
  private long done;
  private long refused;
  private String firstRefusal = "";
  private boolean listenerFailed;

  DeadLetterOutcomes(String verb, String name, DeadLetters.Listener listener, Runnable commit) {
    this.commit = commit;
    this.verb = verb;
    this.name = name;
    this.listener = listener;
  }

  @Override
  public void replayed(String destination) {
    done++;
    call(() -> listener.replayed(destination));
  }

  @Override
  public void deleted() {
    done++;
    call(listener::deleted);
  }

  @Override
  public void skipped(String subscription) {
    call(() -> listener.skipped(subscription));
  }

  @Override
  public void warning(String text) {
    LOG.warn("{}", Printable.text(text));
    call(() -> listener.warning(text));
  }

  @Override
  public void refused(String reason) {
    if (refused++ == 0) {
      firstRefusal = reason;
    }
  }

  @Override
  public boolean commit() {
    try {
      if (rollback == null) {
        commit.run();
      }
    } catch (Throwable e) { // the reader must still restore the order of the queue
      rollback = e;
    }
    return rollback == null;
  }

  /**
   * Runs code that shares a transaction with the next commit. If it throws, a database may roll
   * that transaction back and still let the commit succeed, so no commit follows.
   */
  boolean inTransaction(BooleanSupplier application) {
    stopIfRolledBack();
    try {
      return application.getAsBoolean();
    } catch (Throwable e) {
      rollback = e;
      throw e;
    }
  }

  /** Kotlin and Lombok can throw a checked exception, which the caller gets as it is. */
  @SuppressWarnings("unchecked") // the cast is erased
  private <E extends Throwable> void stopIfRolledBack() throws E {
    if (rollback != null) {
      throw (E) rollback;
    }
  }

  private void call(Runnable application) {
    try {
      application.run();
    } catch (Throwable e) { // a replayed dead letter must still be acknowledged
      if (!listenerFailed) {
        LOG.warn("The listener of the dead letters in '{}' failed", name, Printable.cause(e));
      }
      listenerFailed = true;
    }
  }

  /** Returns how many were replayed or deleted. Throws if any could not be. */
  long result() {
    stopIfRolledBack();
    if (refused > 0) {
      throw incomplete(
          "but not " + refused + " more, which stay there. First cause: " + firstRefusal, null);
    }
    return done;
  }

  void stopIfRefused() {
    if (refused > 0) {
      throw incomplete("and stopped at the next: " + firstRefusal, null);
    }
  }

  RuntimeException stoppedBy(BrokerException e) {
    return done == 0 ? e : incomplete("then stopped: " + e.getMessage(), e);
  }

  private MessagingException incomplete(String why, @Nullable Throwable cause) {
    return new MessagingException(
        Printable.text(verb + " " + done + " of the dead letters in '" + name + "', " + why),
        cause);
  }
}
