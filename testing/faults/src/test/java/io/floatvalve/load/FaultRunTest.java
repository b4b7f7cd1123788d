package io.floatvalve.load;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.floatvalve.testkit.NeedsRabbit;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

final class FaultRunTest {
  private static final int MESSAGES = 500;
  private static final Duration TIME = Duration.ofSeconds(4);
  private static final int EPISODES = 2;
  private static final Duration EPISODE_TIME = Duration.ofSeconds(8);

  @Test
  @NeedsRabbit(ownProcess = true)
  void nothingIsLost_whenQueuesAreDeletedAndConnectionsReset() throws Exception {
    try (TestBroker broker = new RabbitTestBroker()) {
      expectNoViolation(
          broker, "connection reset", "retry queue deleted", "dead-letter queue deleted");
    }
  }

  @Test
  @NeedsRabbit(ownProcess = true)
  void nothingIsLost_whenTheDatabaseIsDown() throws Exception {
    try (TestBroker broker = new RabbitTestBroker()) {
      expectNoViolation(broker, "database down");
    }
  }

  @Test
  @NeedsRabbit(ownProcess = true)
  void nothingIsLost_withRandomSettingsAndFaults() throws Exception {
    try (TestBroker broker = new RabbitTestBroker()) {
      expectNoViolationWithRandomSettings(broker);
    }
  }

  @Test
  @NeedsRabbit(ownProcess = true)
  void nothingIsLost_whenTheProcessIsKilled() throws Exception {
    try (TestBroker broker = new RabbitTestBroker()) {
      ByteArrayOutputStream out = new ByteArrayOutputStream();
      PrintStream print = new PrintStream(out, true, StandardCharsets.UTF_8);
      FaultRun run = new FaultRun(broker, true, 1, 4 * MESSAGES, Duration.ofSeconds(15), print);

      // A run continues until its first fault, even if it needs no message and no fault.
      boolean passed = run.run(0, 0, null, List.of("process killed"));

      String report = out.toString(StandardCharsets.UTF_8);
      assertThat(passed).as(report).isTrue();
      assertThat(report).contains("process killed");
    }
  }

  @Test
  void unknownFault_isRefused() {
    List<Fault> all = List.of(new Fault("broker killed", true, () -> {}));

    assertThatIllegalArgumentException()
        .isThrownBy(() -> Fault.select(all, List.of("broker killed", "broker kiled")))
        .withMessageContaining("'broker kiled'");
  }

  @Test
  @Tag("long")
  @NeedsRabbit(ownProcess = true)
  void nothingIsLost_whenTheProcessIsKilledAndRunsOutOfResources() throws Exception {
    try (TestBroker broker = new RabbitTestBroker()) {
      expectNoViolationWithProcessFaults(broker);
    }
  }

  static void expectNoViolation(TestBroker broker, String... faults) throws Exception {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    PrintStream print = new PrintStream(out, true, StandardCharsets.UTF_8);

    expectFaultsButNoViolation(
        1,
        out,
        i ->
            new Episode(broker, EpisodeSettings.DEFAULTS, 1L + i, MESSAGES, TIME, print)
                .run(List.of(faults)));
  }

  static void expectNoViolationWithRandomSettings(TestBroker broker) throws Exception {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    PrintStream print = new PrintStream(out, true, StandardCharsets.UTF_8);
    FaultRun run = new FaultRun(broker, false, 1, 10 * MESSAGES, EPISODE_TIME, print);

    expectFaultsButNoViolation(EPISODES, out, i -> run.runEpisode(i, List.of()));
  }

  static void expectNoViolationWithProcessFaults(TestBroker broker) throws Exception {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    PrintStream print = new PrintStream(out, true, StandardCharsets.UTF_8);
    FaultRun run =
        new FaultRun(broker, true, 1, 20 * MESSAGES, EPISODE_TIME.multipliedBy(5), print);
    List<String> faults =
        List.of("process killed", "no threads left", "no file descriptors left", "no heap left");

    expectFaultsButNoViolation(1, out, i -> run.runEpisode(i, faults));
  }

  private interface Episodes {
    Episode.Result run(int number) throws Exception;
  }

  /** Runs at least this many episodes, and continues until one of them has caused a fault. */
  private static void expectFaultsButNoViolation(
      int count, ByteArrayOutputStream out, Episodes episodes) throws Exception {
    int faults = 0;
    for (int i = 0; i < count || faults == 0; i++) {
      assertThat(i).as("episodes without a fault").isLessThan(FaultRun.MAX_EPISODES_WITHOUT_FAULT);
      Episode.Result result = episodes.run(i);
      assertThat(result.violations()).as(out.toString(StandardCharsets.UTF_8)).isZero();
      faults += result.faults();
    }
  }
}
