package io.floatvalve.internal.health.rules;

import io.floatvalve.internal.health.ConsumerSnapshot;
import io.floatvalve.internal.health.ConsumerStatus;
import io.floatvalve.internal.health.Explanation;
import io.floatvalve.internal.health.Finding;
import io.floatvalve.internal.health.LastCalls;
import io.floatvalve.internal.health.Throttle;
import io.floatvalve.internal.health.Timing;
import io.floatvalve.internal.rate.Peaks;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.Ordering;
import java.time.Duration;
import java.util.List;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;

/**
 * Builds the snapshot of a consumer. By default, the consumer is healthy and has a constant load.
 */
final class ConsumerSnapshotBuilder {
  private String note = "";
  ConsumerStatus.State state = ConsumerStatus.State.RUNNING;
  int maxHandlers = 16;
  boolean pulls;
  long maxBytes = 32L << 20;
  Ordering ordering = Ordering.NONE;
  int prefetch = 64;
  int unusedPrefetch = 60;
  int waiting;
  long bufferedBytes;
  int waitingInEngine;
  int delayed;
  int inHandlers = 4;
  int republishing;
  long unsettledBytes = 4_000;
  int partlyAcked;
  long reopened;
  String lastLoss = "";
  BrokerException.@Nullable Kind openError;
  boolean pollLimited;
  Duration opened = Duration.ofMinutes(5);
  Duration arrived = Duration.ofMillis(20);
  Duration settled = Duration.ofMillis(20);
  Duration queueEmpty = Duration.ofMillis(30);
  Duration withoutWork = Duration.ofMinutes(5);
  Duration length = Duration.ofSeconds(2);
  long messages = 800;
  long redelivered;
  long retried;
  long rejected;
  long notRepublished;
  long broken;
  double busyShare = 0.25;
  Timing handling = timing(800, 10);
  Timing latestHandling = Timing.NONE;
  Timing earlierHandling = timing(10_000, 10);
  List<Finding> reported = List.of();
  ConsumerSnapshot.Overdue overdue = ConsumerSnapshot.Overdue.NONE;
  ConsumerSnapshot.Failing failing = ConsumerSnapshot.Failing.NONE;
  ConsumerSnapshot.NotStarted notStarted = ConsumerSnapshot.NotStarted.NONE;
  Duration processPause = Duration.ZERO;
  Throttle throttle = Throttle.NONE;
  @Nullable Peaks peaks;
  @Nullable BrokerStatisticsBuilder view;

  /** Returns the latencies of {@code count} messages, with a median of {@code millis}. */
  static Timing timing(long count, double millis) {
    return new Timing(
        count, millis(millis / 2), millis(millis), millis(1.5 * millis), millis(2 * millis));
  }

  static Duration millis(double millis) {
    return Duration.ofNanos((long) (millis * 1e6));
  }

  /** Simulates a consumer that has received no messages for this duration. */
  ConsumerSnapshotBuilder idle(Duration since) {
    inHandlers = 0;
    unsettledBytes = 0;
    arrived = since;
    settled = since;
    queueEmpty = Duration.ZERO;
    messages = 0;
    busyShare = 0;
    handling = Timing.NONE;
    return this;
  }

  /** Simulates a consumer whose handlers have all been busy for this duration. */
  ConsumerSnapshotBuilder overloaded(Duration since) {
    inHandlers = maxHandlers;
    waiting = 4;
    unusedPrefetch = 0;
    queueEmpty = since;
    busyShare = 0.99 * Math.min(1, since.toNanos() / (double) length.toNanos());
    return this;
  }

  ConsumerSnapshotBuilder note(String note) {
    this.note = note;
    return this;
  }

  ConsumerSnapshot snapshot() {
    return new ConsumerSnapshot(
        "orders as 'g'",
        new ConsumerSnapshot.Limits(
            /* concurrency= */ maxHandlers, maxHandlers, pulls, maxBytes, ordering, note),
        status(1),
        status(0),
        new ConsumerSnapshot.Since(opened, arrived, settled, queueEmpty, withoutWork),
        new ConsumerSnapshot.Recent(
            length,
            broken,
            handling,
            latestHandling,
            new LastCalls.Latest(20, Duration.ZERO, handling.p50()),
            timing(messages, 1),
            timing(messages, 5)),
        earlierHandling,
        earlierHandling.p50().multipliedBy(3),
        overdue,
        failing,
        reported,
        notStarted,
        false,
        processPause,
        throttle,
        peaks,
        view == null ? null : view.build());
  }

  /** Returns the status after so many periods of {@code length}. */
  private ConsumerStatus status(int periods) {
    long nanos = periods * length.toNanos();
    long polled = periods * messages;
    long repeated = periods * redelivered;
    long busyNanos = Math.round(busyShare * nanos * maxHandlers);
    return new ConsumerStatus(
        nanos,
        state,
        new ConsumerStatus.Channel(
            /* generation= */ 1, reopened, lastLoss, openError, Duration.ZERO),
        new ConsumerStatus.Buffer(
            prefetch, unusedPrefetch, bufferedBytes, /* retries= */ 0, partlyAcked),
        new ConsumerStatus.Unsettled(
            waiting,
            waitingInEngine,
            /* collected= */ 0,
            /* early= */ 0,
            unsettledBytes,
            Duration.ZERO),
        new ConsumerStatus.Handlers(
            inHandlers, /* calls= */ inHandlers, maxHandlers, busyNanos, pollLimited),
        new ConsumerStatus.Failures(
            republishing + delayed, delayed, /* localRetries= */ 0, periods * notRepublished),
        new ConsumerStatus.Totals(polled, polled, repeated, repeated, periods * broken),
        new ConsumerStatus.Outcomes(0, periods * retried, periods * rejected, 0, 0, 0));
  }

  Explanation explain() {
    return Explanation.of(snapshot());
  }

  /** Creates a random healthy consumer, which can be fast, slow or idle, or receive a burst. */
  static ConsumerSnapshotBuilder healthy(SplittableRandom random) {
    ConsumerSnapshotBuilder d = new ConsumerSnapshotBuilder();
    d.maxHandlers = random.nextInt(1, 65);
    d.prefetch = random.nextInt(2, 1_001);
    int unsent = random.nextInt(0, d.prefetch / 2 + 1);
    d.unusedPrefetch = Math.max(1, d.prefetch - unsent);
    d.ordering = List.of(Ordering.values()).get(random.nextInt(3));
    d.opened = millis(random.nextInt(1, 1_000_000));
    d.reopened = random.nextInt(4) == 0 ? random.nextInt(5) : 0;
    d.lastLoss = d.reopened > 0 ? "reset by peer" : "";
    d.pulls = random.nextInt(4) == 0;
    d.partlyAcked = random.nextInt(-1, 50);
    double handling = Math.pow(10, random.nextDouble(-2, 2.3));
    d.earlierHandling = timing(random.nextInt(0, 100_000), handling);
    switch (random.nextInt(4)) {
      case 0 -> d.idle(millis(random.nextInt(0, 100_000_000)));
      // Constant load: handlers are sometimes free.
      case 1 -> {
        d.busyShare = random.nextDouble(0, 0.89);
        d.inHandlers = random.nextInt(0, d.maxHandlers + 1);
        d.queueEmpty = millis(random.nextInt(0, 1_900));
        d.waiting = random.nextInt(0, d.prefetch);
        d.messages = random.nextInt(1, 100_000);
        d.handling = timing(d.messages, handling * random.nextDouble(0.8, 1.3));
        d.settled = millis(random.nextInt(0, 1_900));
        d.arrived = d.settled;
      }
      // A burst that is too short to be reported.
      case 2 -> {
        d.overloaded(millis(random.nextInt(0, 1_800)));
        d.waiting = random.nextInt(1, d.prefetch);
        d.messages = random.nextInt(1, 100_000);
        d.handling = timing(d.messages, handling);
        d.settled = millis(random.nextInt(0, 1_500));
      }
      // Messages are always waiting, but not all handlers are needed to process them.
      default -> {
        d.queueEmpty = Duration.ofMinutes(1);
        d.waiting = random.nextInt(1, d.prefetch);
        d.busyShare = random.nextDouble(0, 0.8);
        d.inHandlers = random.nextInt(0, d.maxHandlers);
        d.messages = 100_000;
        d.handling = timing(d.messages, Math.min(handling, 0.2));
      }
    }
    d.redelivered = random.nextLong(0, d.messages / 3 + 1);
    d.retried = random.nextLong(0, d.redelivered + 1);
    d.bufferedBytes = random.nextLong(0, d.maxBytes * 7 / 10);
    d.unsettledBytes = random.nextLong(0, d.maxBytes * 7 / 10);
    d.processPause = random.nextInt(10) == 0 ? millis(random.nextInt(0, 3_000)) : Duration.ZERO;
    if (random.nextBoolean()) {
      d.peaks = new Peaks("messages", random.nextLong(0, 799), 300, 1_000, Duration.ofSeconds(1));
    }
    if (random.nextBoolean()) {
      long undelivered = random.nextLong(0, 30);
      d.view =
          new BrokerStatisticsBuilder("admin", millis(random.nextInt(0, 5_000)))
              .withBacklog(undelivered, undelivered);
    }
    return d;
  }
}
