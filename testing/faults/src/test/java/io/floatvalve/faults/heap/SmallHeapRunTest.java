package io.floatvalve.faults.heap;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.faults.broker.BrokerType;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.run.Draw;
import io.floatvalve.testkit.NeedsRabbit;
import org.junit.jupiter.api.Test;

final class SmallHeapRunTest {
  @Test
  @NeedsRabbit(ownProcess = true)
  void service_survivesShortOutages() throws Exception {
    Ledger ledger = new Ledger();
    try (var scenario = new SmallHeapScenario(BrokerType.RABBIT, 3)) {
      scenario.runEpisode("small", new Draw(1, 3), ledger);
    }

    assertThat(ledger.violations()).isEmpty();
    assertThat(ledger.total("handled")).isEqualTo(3_000);
  }
}
