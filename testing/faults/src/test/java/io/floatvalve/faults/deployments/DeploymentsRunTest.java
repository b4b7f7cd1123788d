package io.floatvalve.faults.deployments;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.faults.broker.BrokerType;
import io.floatvalve.faults.run.Run;
import io.floatvalve.faults.run.Scenario;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.NeedsRabbit;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.util.List;
import org.junit.jupiter.api.Test;

final class DeploymentsRunTest {
  @Test
  @NeedsRabbit(ownProcess = true)
  void deploymentsOnRabbit_keepMessagesAndOrder() throws Exception {
    assertThat(reportOf(BrokerType.RABBIT, List.of(74, 14, 45)))
        .contains("all calls fail behind a backlog", "change=rolling", "single active")
        .doesNotContain("known limit");
  }

  @Test
  @NeedsPulsar(ownProcess = true)
  void deploymentsOnPulsar_keepMessagesAndOrder() throws Exception {
    assertThat(reportOf(BrokerType.PULSAR, List.of(22, 24, 177)))
        .contains("change=rolling", "traffic=falls_quiet", "order=by_key", "order=none");
  }

  private static String reportOf(BrokerType broker, List<Integer> episodes) throws Exception {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    try (Scenario scenario = new DeploymentsScenario(broker)) {
      Run run = new Run(scenario, 1, new PrintStream(out, true, UTF_8));
      assertThat(run.run(episodes, episodes.size())).as(() -> out.toString(UTF_8)).isTrue();
    }
    return out.toString(UTF_8);
  }
}
