package io.floatvalve.benchmarks;

import io.floatvalve.benchmarks.broker.Address;
import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.broker.QueueSettings;
import io.floatvalve.benchmarks.library.Library;
import io.floatvalve.benchmarks.library.Payloads;
import java.time.Duration;
import java.util.BitSet;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Measures how fast a relay works through a backlog, and checks that it loses nothing.
 *
 * <p>The rates differ by a factor of more than 100, so a run ends after a time. A smaller backlog
 * for the slow relays would be unfair, because the first of their consumers would prefetch all of
 * it.
 *
 * @param time the longest time that is measured
 */
record RelayTrial(Broker broker, Duration roundTrip, int backlog, Duration time) {
  /** Connects a library, and starts its relay. */
  record Contestant(Connect connect, Start start) {}

  interface Connect {
    Library to(Address address) throws Exception;
  }

  interface Start {
    void on(Library library, String from, String to, AtomicInteger confirmed) throws Exception;
  }

  private static final AtomicInteger RUNS = new AtomicInteger();
  private static final QueueSettings SETTINGS =
      new QueueSettings(Map.of(), 1, QueueSettings.Batching.IN_ORDER);
  private static final Duration START_LIMIT = Duration.ofSeconds(60);
  private static final int BYTES = 100;

  Progress run(Contestant contestant) throws Exception {
    int run = RUNS.incrementAndGet();
    String from = "relay-in-" + run;
    String to = "relay-out-" + run;
    try (Broker.Queue input = broker.createQueue(from, SETTINGS);
        Broker.Queue output = broker.createQueue(to, SETTINGS)) {
      fill(input);
      AtomicInteger confirmed = new AtomicInteger();
      Progress progress;
      Broker.Detour detour = broker.openDetour().withRoundTrip(roundTrip);
      Address address = roundTrip.isZero() ? broker.address() : detour.address();
      try (Library library = contestant.connect().to(address)) {
        contestant.start().on(library, from, to, confirmed);
        progress = measure(confirmed);
        detour.withRoundTrip(Duration.ZERO); // Closing 16 consumers takes many round trips.
      } finally {
        detour.close().run();
      }
      verify(input, output, confirmed.get());
      return progress;
    }
  }

  private void fill(Broker.Queue input) throws Exception {
    for (int number = 0; number < backlog; number++) {
      input.publish(null, Payloads.of(number, BYTES));
    }
    input.awaitConfirms();
  }

  /** Leaves out the end of the backlog, where a relay only publishes what it has prefetched. */
  private Progress measure(AtomicInteger confirmed) throws Exception {
    await(confirmed, 1, START_LIMIT);
    await(confirmed, backlog / 4, time.dividedBy(2));
    Progress progress =
        Progress.of(
            () -> {
              int before = confirmed.get();
              await(confirmed, backlog - backlog / 10, time);
              return confirmed.get() - before;
            });
    if (progress.measured() == 0) {
      throw new IllegalStateException(
          "No message was confirmed in the measured time, and %s of %s before it."
                  .formatted(confirmed, backlog)
              + " Raise --messages or --millis.");
    }
    return progress;
  }

  private static void await(AtomicInteger confirmed, int count, Duration limit)
      throws InterruptedException {
    long start = System.nanoTime();
    while (confirmed.get() < count && System.nanoTime() - start < limit.toNanos()) {
      Thread.sleep(5);
    }
  }

  /** Each message must have arrived, or still wait in the input. */
  private void verify(Broker.Queue input, Broker.Queue output, int confirmed) throws Exception {
    BitSet found = new BitSet();
    output.drain(payload -> found.set(Payloads.numberOf(payload)));
    int arrived = found.cardinality();
    input.drain(payload -> found.set(Payloads.numberOf(payload)));
    int lost = backlog - found.cardinality();
    if (lost > 0 || arrived < confirmed) {
      throw new IllegalStateException(
          "Of %d messages, the relay counted %d as confirmed, %d arrived, and %d are lost"
              .formatted(backlog, confirmed, arrived, lost));
    }
  }
}
