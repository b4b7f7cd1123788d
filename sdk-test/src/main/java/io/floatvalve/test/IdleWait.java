package io.floatvalve.test;

import io.floatvalve.internal.Extension;
import io.floatvalve.internal.consume.ConsumerTestControl;
import io.floatvalve.internal.consume.Consumers;
import io.floatvalve.internal.publish.Publishers;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;

/**
 * Implements {@code awaitIdle}: waits until the consumers have nothing left to do, and skips their
 * delays so that a test need not wait for them. Retry delays end at once. Open batches, and
 * messages that have failed with an outage of {@code backOffOn}, wait until nothing else happens,
 * so that the result does not depend on the order of threads. If the outage does not end, the wait
 * ends after a fixed number of rounds.
 */
final class IdleWait {
  private static final long FIRST_PAUSE_NANOS = 100_000;

  /** The wait ends after this many rounds with only outage failures, plus one for each message. */
  private static final int OUTAGE_ROUNDS = 100;

  private final MemoryBroker broker;
  private final Consumers consumers;
  private final Publishers publishers;
  private final List<Extension> extensions;
  private long attempts = -1;
  private int roundsWithoutAttempt;
  private long givenUp;

  IdleWait(
      MemoryBroker broker, Consumers consumers, Publishers publishers, List<Extension> extensions) {
    this.broker = broker;
    this.consumers = consumers;
    this.publishers = publishers;
    this.extensions = extensions;
  }

  /**
   * Returns false after the timeout. The pauses between checks grow, so that a message that always
   * fails does not fill the log.
   */
  boolean await(Duration timeout) {
    long deadline = System.nanoTime() + timeout.toNanos();
    for (int checks = 1; !isOver(); checks = mayHurry() ? 1 : checks + 1) {
      if (Thread.currentThread().isInterrupted()) {
        throw new IllegalStateException("interrupted while consumers were busy");
      }
      if (System.nanoTime() - deadline > 0) {
        return false;
      }
      LockSupport.parkNanos(checks * FIRST_PAUSE_NANOS);
    }
    return true;
  }

  private boolean mayHurry() {
    long before = givenUp;
    givenUp = consumers.testControls().stream().mapToLong(ConsumerTestControl::givenUp).sum();
    return roundsWithoutAttempt > 0 || givenUp != before;
  }

  private boolean isOver() {
    consumers.testControls().forEach(ConsumerTestControl::skipRetryDelays);
    long before = countAttempts();
    if (!holdsForAll(ConsumerTestControl::isQuiet, false) || countAttempts() != before) {
      return false;
    }
    roundsWithoutAttempt = before == attempts ? roundsWithoutAttempt + 1 : 0;
    attempts = before;
    if (roundsWithoutAttempt > OUTAGE_ROUNDS + broker.size()) {
      return true;
    }
    consumers.testControls().forEach(ConsumerTestControl::skipWaits);
    return holdsForAll(ConsumerTestControl::isIdle, true);
  }

  /** Compares two counts of deliveries, because a handler can publish a message meanwhile. */
  private boolean holdsForAll(Predicate<ConsumerTestControl> condition, boolean alsoOutageRetries) {
    long delivered = broker.skipDelays(alsoOutageRetries);
    return consumers.testControls().stream().allMatch(condition)
        && extensions.stream().allMatch(Extension::isIdle)
        && publishers.drain(Duration.ZERO) == 0
        && broker.skipDelays(alsoOutageRetries) == delivered;
  }

  private long countAttempts() {
    return consumers.testControls().stream().mapToLong(ConsumerTestControl::attempts).sum();
  }
}
