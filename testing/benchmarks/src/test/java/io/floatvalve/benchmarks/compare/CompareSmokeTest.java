package io.floatvalve.benchmarks.compare;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.benchmarks.broker.Brokers;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.NeedsRabbit;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs a small row on each broker, and checks its counts. Times are left to the benchmark. */
final class CompareSmokeTest {
  @TempDir Path logs;

  @Test
  @NeedsRabbit(ownProcess = true)
  void consumerOnRabbit_thatASecondProcessReplaces_isMeasuredWithEachContender() throws Exception {
    expectAllMessages("rabbit/quorum/forward/small/near/heap-256mb/sigterm");
  }

  @Test
  @NeedsPulsar(ownProcess = true)
  void publisherOnPulsar_isMeasuredWithEachContender() throws Exception {
    expectAllMessages("pulsar/publish/first-burst-far");
  }

  private void expectAllMessages(String row) throws Exception {
    RowResults results = new RowResults(Rows.named(row), 1);
    Release release = Release.build(Path.of("../.."), "last");

    try (Brokers brokers = new Brokers(Contender.values().length, List.of())) {
      new Schedule(brokers, release, logs, names -> {}).runNextGroup(List.of(results));
    }

    assertThat(results.runs())
        .extracting(Run::contender)
        .containsExactlyInAnyOrder(Contender.values());
    for (Run run : results.runs()) {
      assertThat(run.figures())
          .as("%s, whose log is: %s", run.contender(), Files.readString(run.log()))
          .extractingByKeys(
              Figure.CRASHES,
              Figure.NOT_CONFIRMED,
              Figure.NOT_HANDLED,
              Figure.NO_OUTCOME,
              Figure.DEAD_LETTERS,
              Figure.LOST,
              Figure.OVERTAKEN)
          .containsOnly(0L);
      assertThat(run.figures())
          .extractingByKeys(
              Figure.TIME, Figure.START, Figure.CONNECTIONS, Figure.THREADS, Figure.HEAP)
          .allMatch(value -> value > 0);
    }
  }
}
