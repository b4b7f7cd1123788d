package io.floatvalve.internal;

import io.floatvalve.DeadLetters;
import io.floatvalve.MessagingException;
import io.floatvalve.internal.event.Printable;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.DeadLetterReader;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Counts the outcomes of one call on dead letters, and passes them to the application. */
final class DeadLetterOutcomes implements DeadLetterReader.Listener {
  private static final Logger LOG = LoggerFactory.getLogger(DeadLetters.class);

  private final String verb;
  private final String name;
  private final DeadLetters.Listener listener;
  private long done;
  private long refused;
  private String firstRefusal = "";
  private boolean listenerFailed;

  DeadLetterOutcomes(String verb, String name, DeadLetters.Listener listener) {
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

  private void call(Runnable application) {
    try {
      application.run();
    } catch (Throwable e) { // a confirmed copy must still be followed by its acknowledgement
      if (!listenerFailed) {
        LOG.warn("The listener of the dead letters in '{}' failed", name, Printable.cause(e));
      }
      listenerFailed = true;
    }
  }

  /** Returns how many were replayed or deleted. Throws if any was refused. */
  long result() {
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
