package io.floatvalve.faults.partial;

import io.floatvalve.faults.broker.PulsarBroker;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.run.Draw;
import io.floatvalve.faults.run.Scenario;
import io.floatvalve.testkit.FaultProxy;
import java.io.IOException;
import org.apache.pulsar.client.api.PulsarClient;

/** A Pulsar broker on which one topic of each episode fails. */
public final class PulsarPartialScenario extends Scenario {
  private final PulsarBroker broker;
  private final PulsarClient plain;

  public PulsarPartialScenario(long seed, int parallel) throws IOException {
    broker = own(PulsarBroker.startShared(seed, parallel, 1));
    plain = broker.newSharedClient();
  }

  @Override
  public void runEpisode(String name, Draw draw, Ledger ledger) throws Exception {
    try (FaultProxy proxy = broker.node.openProxy();
        var setup = new PulsarPartialSetup(name, broker, plain, proxy, draw, ledger)) {
      new PartialEpisode<>(setup, draw, ledger).run();
    }
  }
}
