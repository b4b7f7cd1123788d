package io.floatvalve.faults.load;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.run.Draw;
import io.floatvalve.faults.run.Run;
import io.floatvalve.faults.run.Scenario;
import io.floatvalve.testkit.NeedsRabbit;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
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
    expectNoViolation(
        new RabbitLoadSetup(1),
        "connection reset",
        "retry queue deleted",
        "dead-letter queue deleted");
  }

  @Test
  @NeedsRabbit(ownProcess = true)
  void nothingIsLost_whenTheDatabaseIsDown() throws Exception {
    expectNoViolation(new RabbitLoadSetup(1), "database down");
  }

  @Test
  @NeedsRabbit(ownProcess = true)
  void nothingIsLost_withRandomSettingsAndFaults() throws Exception {
    expectNoViolationWithRandomSettings(new RabbitLoadSetup(1));
  }

  @Test
  @NeedsRabbit(ownProcess = true)
  void nothingIsLost_whenTheProcessIsKilled() throws Exception {
    String report =
        expectPass(
            out ->
                new LoadScenario(
                    new RabbitLoadSetup(1),
                    new Load(4 * MESSAGES, Duration.ofSeconds(15), List.of("process killed"), out),
                    true),
            1);

    assertThat(report).contains("process killed");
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
    expectNoViolationWithProcessFaults(new RabbitLoadSetup(1));
  }

  static void expectNoViolation(LoadSetup setup, String... faults) throws Exception {
    expectPass(out -> withDefaults(setup, new Load(MESSAGES, TIME, List.of(faults), out)), 1);
  }

  private static Scenario withDefaults(LoadSetup setup, Load load) {
    return new Scenario() {
      @Override
      public void runEpisode(String name, Draw draw, Ledger ledger) throws Exception {
        new LoadEpisode(setup, EpisodeSettings.DEFAULTS, draw.episode, load, ledger).run();
      }

      @Override
      public void close() {
        setup.close();
      }
    };
  }

  static void expectNoViolationWithRandomSettings(LoadSetup setup) throws Exception {
    expectPass(
        out ->
            new LoadScenario(setup, new Load(10 * MESSAGES, EPISODE_TIME, List.of(), out), false),
        EPISODES);
  }

  static void expectNoViolationWithProcessFaults(LoadSetup setup) throws Exception {
    List<String> faults =
        List.of("process killed", "no threads left", "no file descriptors left", "no heap left");
    Duration time = EPISODE_TIME.multipliedBy(5);
    expectPass(out -> new LoadScenario(setup, new Load(20 * MESSAGES, time, faults, out), true), 1);
  }

  private interface Starter {
    Scenario start(PrintStream out) throws IOException;
  }

  /** Runs at least this many episodes, until one has caused a fault. Returns the report. */
  private static String expectPass(Starter starter, int episodes) throws Exception {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    PrintStream out = new PrintStream(bytes, true, StandardCharsets.UTF_8);
    try (Scenario scenario = starter.start(out)) {
      boolean passed = new Run(scenario, 1, out).runUntil(episodes, 0, 0, null);
      String report = bytes.toString(StandardCharsets.UTF_8);
      assertThat(passed).as(report).isTrue();
      return report;
    }
  }
}
