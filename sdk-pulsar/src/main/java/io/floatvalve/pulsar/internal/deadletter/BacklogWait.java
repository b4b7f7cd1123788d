package io.floatvalve.pulsar.internal.deadletter;

import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.internal.spi.DeadLetterReader;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Waits for some partitions of a dead-letter topic, while all of them advance. A wait fails after
 * 30 seconds without progress. Used by one thread.
 *
 * <p>The protocol does not show that the last messages are acknowledged. So if the broker responds
 * but delivers nothing for 3 seconds, no more messages are expected. That outlasts the pause of a
 * dispatch limit, unless the limit is severe.
 */
final class BacklogWait {
  private static final long ROUND_MILLIS = 250;
  private static final int QUIET_ROUNDS = 11; // after the round that leads to the first probe

  /**
   * What a wait is for.
   *
   * @param needs selects the partitions that hold it up
   * @param whenQuiet tells such a partition that no more messages are expected
   */
  record Goal(
      BooleanSupplier isReached,
      Predicate<PartitionBacklog> needs,
      Consumer<PartitionBacklog> whenQuiet) {}

  private final List<PartitionBacklog> partitions;
  private final Semaphore arrivals;
  private final BooleanSupplier isClosed;
  private boolean waitsOutOutages = true;
  private boolean timedOut;
  private long deadline;
  private int quietRounds;
  private @Nullable CompletableFuture<Void> probe;

  BacklogWait(List<PartitionBacklog> partitions, Semaphore arrivals, BooleanSupplier isClosed) {
    this.partitions = partitions;
    this.arrivals = arrivals;
    this.isClosed = isClosed;
  }

  /** From now on, a wait fails as soon as it needs a partition that has no connection. */
  void stopWaitingOutOutages() {
    waitsOutOutages = false;
  }

  void until(Goal goal) throws ExecutionException, TimeoutException, InterruptedException {
    extendDeadline();
    restartQuiet();
    while (!advanceTowards(goal)) {
      List<PartitionBacklog> needed = partitions.stream().filter(goal.needs()).toList();
      throwIfHopeless(needed);
      if (arrivals.tryAcquire(ROUND_MILLIS, TimeUnit.MILLISECONDS)) {
        restartQuiet();
      } else {
        throwIfFailed(needed);
        countQuietRound(needed, goal);
      }
    }
  }

  /** For acknowledgements, without which messages would exist twice. Keeps the interrupt flag. */
  void despiteInterruptsUntil(Goal goal) throws ExecutionException, TimeoutException {
    boolean interrupted = false;
    try {
      while (true) {
        try {
          until(goal);
          return;
        } catch (InterruptedException e) {
          interrupted = true;
          stopWaitingOutOutages();
        }
      }
    } finally {
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  private boolean advanceTowards(Goal goal) {
    arrivals.drainPermits();
    for (PartitionBacklog each : partitions) {
      if (each.advance()) {
        extendDeadline();
      }
    }
    return goal.isReached().getAsBoolean();
  }

  private void throwIfHopeless(List<PartitionBacklog> needed) throws TimeoutException {
    if (isClosed.getAsBoolean()) {
      throw new BrokerException(Kind.CLOSED, "closed", null);
    }
    if (!waitsOutOutages && needed.stream().anyMatch(PartitionBacklog::isAway)) {
      throw new BrokerException(
          Kind.UNREACHABLE,
          "the connection was lost, and the call was interrupted or has failed",
          null);
    }
    if (System.nanoTime() - deadline > 0) {
      timedOut = true;
      throw new TimeoutException();
    }
  }

  /** Runs only after a quiet round, because requests fail a moment before their connection ends. */
  private static void throwIfFailed(List<PartitionBacklog> needed) throws ExecutionException {
    for (PartitionBacklog each : needed) {
      Throwable failure = each.failure();
      if (failure != null) {
        throw new ExecutionException(failure);
      }
    }
  }

  private void countQuietRound(List<PartitionBacklog> needed, Goal goal) {
    if (!needed.stream().allMatch(PartitionBacklog::isReceiving)) {
      restartQuiet();
      return;
    }
    if (quietRounds == QUIET_ROUNDS || (probe != null && !probe.isDone())) {
      return;
    }
    if (probe != null && !probe.isCompletedExceptionally()) {
      quietRounds++;
      extendDeadline();
    }
    if (quietRounds == QUIET_ROUNDS) {
      needed.forEach(goal.whenQuiet());
    } else {
      probe =
          CompletableFuture.allOf(
              needed.stream().map(PartitionBacklog::probe).toArray(CompletableFuture[]::new));
    }
  }

  private void restartQuiet() {
    quietRounds = 0;
    probe = null;
  }

  /** A call that has timed out does not wait as long again when it closes. */
  private void extendDeadline() {
    if (!timedOut) {
      deadline = System.nanoTime() + DeadLetterReader.TIMEOUT.toNanos();
    }
  }
}
