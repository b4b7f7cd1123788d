package io.floatvalve.load.setups;

import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.PulsarRest;
import io.floatvalve.testkit.PulsarTokens;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.apache.pulsar.client.api.PulsarClient;

/** A Pulsar broker on which each episode has its own namespace, role and proxies. */
final class PulsarSetupBroker implements SetupBroker {
  private final PulsarNode broker;
  private final PulsarClient plain;
  private final boolean partial;

  /** Reads what is left. The broker can close a connection that the plain clients share. */
  private final PulsarClient inspector;

  /** The two lowest bits of the seed switch off features that a namespace cannot change. */
  PulsarSetupBroker(long seed, int parallel, boolean partial) throws IOException {
    this.partial = partial;
    List<String> settings = new ArrayList<>();
    settings.add("subscriptionRedeliveryTrackerEnabled=" + ((seed & 1) == 0));
    settings.add("acknowledgmentAtBatchIndexLevelEnabled=" + ((seed & 2) == 0));
    System.out.println("Broker: " + String.join(", ", settings));
    settings.addAll(PulsarTokens.settings());
    settings.add("anonymousUserRole=" + PulsarTokens.ROOT); // the operator and the plain clients
    settings.add("backlogQuotaCheckIntervalInSeconds=1");
    settings.add("numHttpServerThreads=" + (8 + 2 * parallel)); // the broker also calls itself
    broker =
        PulsarNode.startWithProxies(parallel * Fleet.MAX_INSTANCES, settings, List.of("-Xmx1g"));
    plain = PulsarClient.builder().serviceUrl(broker.serviceUrl()).build();
    inspector = PulsarClient.builder().serviceUrl(broker.serviceUrl()).build();
  }

  @Override
  public void runEpisode(String name, Draw draw, Ledger ledger) throws Exception {
    List<FaultProxy> proxies =
        Stream.generate(broker::openProxy).limit(Fleet.MAX_INSTANCES).toList();
    try {
      PulsarRest rest = broker.rest();
      if (partial) {
        try (var setup = new PulsarPartialSetup(name, rest, plain, proxies.get(0), draw, ledger)) {
          new PartialEpisode<>(setup, draw, ledger).run();
        }
      } else {
        new PulsarEpisode(name, draw, ledger, rest, plain, inspector, proxies)
            .run(broker.adminUrl());
      }
    } finally {
      proxies.forEach(FaultProxy::close);
    }
  }

  static PulsarMessaging.Builder through(FaultProxy proxy, String role) {
    return PulsarMessaging.builder()
        .serviceUrl("pulsar://" + proxy.host() + ":" + proxy.port())
        .client(client -> client.listenerName(PulsarNode.listenerName(proxy.port())))
        .token(() -> PulsarTokens.issue(role, Duration.ofDays(1)));
  }

  @Override
  public void close() {
    try (broker) {
      CompletableFuture.allOf(plain.closeAsync(), inspector.closeAsync())
          .orTimeout(1, TimeUnit.MINUTES)
          .join();
    }
  }
}
