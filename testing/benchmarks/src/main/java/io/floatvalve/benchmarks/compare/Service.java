package io.floatvalve.benchmarks.compare;

import io.floatvalve.benchmarks.compare.Instance.Ending;
import io.floatvalve.benchmarks.compare.Row.Trouble;
import io.floatvalve.benchmarks.library.Library;
import java.io.IOException;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import org.jspecify.annotations.Nullable;

/**
 * The life of a service within one process: its restarts or its handover, and the work between
 * them.
 */
final class Service {
  /** How long an instance works before a quick restart. */
  private static final int RESTART_AFTER_MILLIS = 200;

  private static final int HANDOVER_MILLIS = 2_000;

  private final Row row;
  private final QueueNames names;
  private final Callable<Library> connect;
  private final Journal journal;
  private final Ending lastEnding;
  private final @Nullable Instance predecessor;
  private int restartsLeft;
  private volatile Instance instance;

  /**
   * Opens everything that can be opened without starting the work.
   *
   * @param process counts the processes of a run from 0. All restarts are in the first one.
   */
  Service(Row row, QueueNames names, Callable<Library> connect, Journal journal, int process)
      throws Exception {
    this.row = row;
    this.names = names;
    this.connect = connect;
    this.journal = journal;
    lastEnding = process < row.kills ? Ending.KILL : Ending.LAST_MESSAGE;
    restartsLeft = process == 0 ? row.restarts : 0;
    // It subscribes first, so that it is the active consumer where only one can be.
    predecessor = row.has(Trouble.HANDOVER) ? open() : null;
    instance = open();
  }

  private Instance open() throws Exception {
    return new Instance(
        row, names, connect, journal, restartsLeft > 0 ? Ending.RESTART : lastEnding);
  }

  void start() throws IOException {
    instance.start();
  }

  /** Returns when the work is done, when it is time for a kill, or after {@link #close}. */
  void run() throws Exception {
    if (predecessor != null) {
      takeOverFrom(predecessor);
      return;
    }
    while (restartsLeft > 0 && !journal.isComplete()) {
      instance.workUntil(() -> instance.hasWorkedFor(RESTART_AFTER_MILLIS));
      restartsLeft--;
      restart();
    }
    if (row.has(Trouble.RESTART)) {
      instance.workUntil(journal::isHalfHandled);
      restart();
    }
    instance.workUntil(
        () -> awaitsAKill() ? instance.hasWorkedFor(row.killAfterMillis) : instance.isStuck());
  }

  /** The instance that stays publishes all messages, so the traffic continues during the close. */
  private void takeOverFrom(Instance leaving) throws InterruptedException, ExecutionException {
    instance.workUntil(() -> journal.millis() >= HANDOVER_MILLIS);
    FutureTask<Boolean> closing =
        new FutureTask<>(
            () -> {
              leaving.close();
              return true;
            });
    new Thread(closing, "handover").start();
    instance.workUntil(instance::isStuck);
    closing.get();
  }

  boolean awaitsAKill() {
    return lastEnding == Ending.KILL;
  }

  private void restart() throws Exception {
    instance.close();
    instance = open();
    instance.start();
  }

  void close() throws IOException {
    instance.close();
  }
}
