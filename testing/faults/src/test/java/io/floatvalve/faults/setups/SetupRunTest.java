package io.floatvalve.faults.setups;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.faults.run.Run;
import io.floatvalve.faults.run.Scenario;
import io.floatvalve.testkit.NeedsRabbit;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

final class SetupRunTest {
  private final ByteArrayOutputStream out = new ByteArrayOutputStream();

  @Test
  @Timeout(300)
  @NeedsRabbit(ownProcess = true)
  void nothingIsLost_onDrawnRabbitSetups() throws Exception {
    try (Scenario scenario = new RabbitSetupsScenario()) {
      assertThat(run(scenario, List.of(5, 10, 12, 30, 34, 53, 3657))).as(this::report).isTrue();
    }
    assertThat(report()).contains("delivery-limit=", "restarts=", "found in orders.retry");
  }

  private boolean run(Scenario scenario, List<Integer> episodes) throws Exception {
    return new Run(scenario, 1, new PrintStream(out, true, StandardCharsets.UTF_8))
        .run(episodes, episodes.size());
  }

  private String report() {
    return out.toString(StandardCharsets.UTF_8);
  }
}
