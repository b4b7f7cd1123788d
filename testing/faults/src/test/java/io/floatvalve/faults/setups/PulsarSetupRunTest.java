package io.floatvalve.faults.setups;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.faults.run.Run;
import io.floatvalve.faults.run.Scenario;
import io.floatvalve.testkit.NeedsPulsar;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

final class PulsarSetupRunTest {
  private static final long SEED = 1;
  private static final List<Integer> EPISODES = List.of(4, 13, 45, 94);

  @Test
  @Timeout(300)
  @NeedsPulsar(ownProcess = true)
  void nothingIsLostOrChanged_onDrawnPulsarSetups() throws Exception {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    try (Scenario scenario = new PulsarSetupsScenario(SEED, EPISODES.size())) {
      Run run = new Run(scenario, SEED, new PrintStream(out, true, UTF_8));
      assertThat(run.run(EPISODES, EPISODES.size())).as(() -> out.toString(UTF_8)).isTrue();
    }
    assertThat(out.toString(UTF_8))
        .contains(
            "two schema versions", "slow handlers", "plain consumer=", "found in dead letters")
        .doesNotContain("excused");
  }
}
