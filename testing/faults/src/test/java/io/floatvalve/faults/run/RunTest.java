package io.floatvalve.faults.run;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.ledger.Messages;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class RunTest {
  private final ByteArrayOutputStream out = new ByteArrayOutputStream();

  @Test
  void missingMessage_isAViolation() throws Exception {
    assertThat(runWithOneMessage(ledger -> {})).isFalse();
    assertThat(report()).contains("VIOLATION: 1 lost, first [7]");
  }

  @Test
  void changedMessage_isAViolation() throws Exception {
    byte[] longer = Arrays.copyOf(Messages.payload(7), 1_000);
    assertThat(runWithOneMessage(ledger -> ledger.handled(longer, Messages.headers(7)))).isFalse();
    assertThat(runWithOneMessage(ledger -> ledger.handled(Messages.payload(7), Map.of())))
        .isFalse();
    assertThat(report()).contains("VIOLATION: 1 changed").doesNotContain("lost");
  }

  @Test
  void excusedMessage_isCounted() throws Exception {
    assertThat(runWithOneMessage(ledger -> ledger.excuse(7, "expired"))).isTrue();
    assertThat(report()).contains("1 excused (expired)");
  }

  @Test
  void knownLimit_isCountedUnderItsOwnName() throws Exception {
    assertThat(runWithOneMessage(ledger -> ledger.knownLimit(7, "timeouts"))).isTrue();
    assertThat(report()).contains("1 lost to a known limit (timeouts)").doesNotContain("excused");
  }

  @Test
  void runWithoutAFault_fails() throws Exception {
    assertThat(runOf(ledger -> ledger.account("handled", 7)).runUntil(1, 0, 0, null)).isFalse();
    assertThat(report()).contains("12 episodes in a row ended before a fault");
  }

  @Test
  void continuedRun_keepsTheFaultsAndViolationsOfItsLog(@TempDir Path folder) throws Exception {
    Path log = folder.resolve("log");
    Consumer<Ledger> fault = ledger -> ledger.count(Ledger.FAULTS);
    assertThat(runOf(fault).runUntil(1, 0, 1, log)).isFalse();

    Run continued = runOf(fault.andThen(ledger -> ledger.account("handled", 7)));

    assertThat(continued.runUntil(1, 0, 3, log)).isFalse();
    assertThat(report()).contains("3 episodes, 1 with violations [1]");
  }

  private boolean runWithOneMessage(Consumer<Ledger> episode) throws Exception {
    return runOf(episode).run(List.of(1), 1);
  }

  private Run runOf(Consumer<Ledger> episode) {
    Scenario scenario =
        new Scenario() {
          @Override
          public void runEpisode(String name, Draw draw, Ledger ledger) {
            ledger.confirmed(7);
            episode.accept(ledger);
          }
        };
    return new Run(scenario, 1, new PrintStream(out, true, StandardCharsets.UTF_8));
  }

  private String report() {
    return out.toString(StandardCharsets.UTF_8);
  }
}
