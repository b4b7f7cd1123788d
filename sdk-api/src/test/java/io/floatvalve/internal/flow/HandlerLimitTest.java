package io.floatvalve.internal.flow;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs consumers against a simulated service whose calls take about 20 ms, in simulated time. */
final class HandlerLimitTest {
  private static final long MS = 1_000_000;

  private record Call(HandlerLimit of, long start, long end, boolean accepted) {}

  private final Random random = new Random(1);
  private final List<HandlerLimit> consumers = new ArrayList<>();
  private final PriorityQueue<Call> calls =
      new PriorityQueue<>(Comparator.comparingLong(Call::end));
  private long now;
  private int succeeded;
  private int failed;

  private void run(int seconds, int capacity, double failing) {
    succeeded = 0;
    failed = 0;
    for (long end = now + seconds * 1_000L * MS; now < end; now += MS) {
      while (!calls.isEmpty() && calls.peek().end <= now) {
        Call call = calls.remove();
        if (call.accepted) {
          call.of.succeeded();
          succeeded++;
        } else {
          call.of.failed(call.start, now, random.nextDouble());
          failed++;
        }
        startCalls(call.of, capacity, failing);
      }
      consumers.forEach(each -> startCalls(each, capacity, failing));
    }
  }

  private void startCalls(HandlerLimit limit, int capacity, double failing) {
    while (limit.pauseLeft(now) == 0
        && calls.stream().filter(each -> each.of.equals(limit)).count() < limit.limit()) {
      boolean accepted =
          calls.stream().filter(Call::accepted).count() < capacity
              && random.nextDouble() >= failing;
      calls.add(new Call(limit, now, now + MS * (accepted ? 18 + random.nextInt(5) : 1), accepted));
    }
  }

  @Test
  void outage_getsFewCalls_andFullSpeedReturns() {
    consumers.add(new HandlerLimit(16, 0));
    run(30, 0, 0);
    assertThat(failed).isBetween(16, 50);
    run(6, 100, 0);
    assertThat(consumers.get(0).limit()).isEqualTo(16);
  }

  @ParameterizedTest
  @CsvSource({"1,16,4", "1,200,4", "3,16,4", "1,200,50", "1,16,1"})
  void capacity_isUsed_withFewRefusals(int processes, int concurrency, int capacity) {
    for (int i = 0; i < processes; i++) {
      consumers.add(new HandlerLimit(concurrency, 0));
    }
    run(60, capacity, 0);
    assertThat(succeeded / (60 * 50.0 * capacity)).isGreaterThan(0.9);
    assertThat(failed / (double) (failed + succeeded)).isLessThan(0.15);
  }

  @Test
  void rareFailures_hardlySlowTheOthers() {
    consumers.add(new HandlerLimit(16, 0));
    run(20, 100, 0.05);
    assertThat(succeeded / (20 * 50.0 * 16)).isGreaterThan(0.9);
  }
}
