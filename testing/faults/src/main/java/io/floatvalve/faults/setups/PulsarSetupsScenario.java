package io.floatvalve.faults.setups;

import io.floatvalve.faults.broker.PulsarBroker;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.run.Draw;
import io.floatvalve.faults.run.Scenario;
import io.floatvalve.testkit.FaultProxy;
import java.io.IOException;
import java.util.List;
import java.util.stream.Stream;
import org.apache.pulsar.client.api.PulsarClient;

/** A Pulsar broker on which each episode has its own namespace, role and proxies. */
public final class PulsarSetupsScenario extends Scenario {
  private final PulsarBroker broker;
  private final PulsarClient plain;

  /** Reads what is left. The broker can close a connection that the plain clients share. */
  private final PulsarClient inspector;

  public PulsarSetupsScenario(long seed, int parallel) throws IOException {
    broker = own(PulsarBroker.startShared(seed, parallel, Fleet.MAX_INSTANCES));
    plain = broker.newSharedClient();
    inspector = broker.newSharedClient();
  }

  @Override
  public void runEpisode(String name, Draw draw, Ledger ledger) throws Exception {
    List<FaultProxy> proxies =
        Stream.generate(broker.node::openProxy).limit(Fleet.MAX_INSTANCES).toList();
    try {
      new PulsarEpisode(name, draw, ledger, broker, plain, inspector, proxies)
          .run(broker.node.adminUrl());
    } finally {
      proxies.forEach(FaultProxy::close);
    }
  }
}
