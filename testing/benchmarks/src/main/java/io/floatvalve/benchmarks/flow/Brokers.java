package io.floatvalve.benchmarks.flow;

import io.floatvalve.testkit.PulsarWithProxies;
import io.floatvalve.testkit.RabbitNode;
import java.io.Closeable;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pulsar.client.api.PulsarClient;
import org.jspecify.annotations.Nullable;

/** The private brokers of the benchmark. Each starts when the first case needs it. */
final class Brokers implements Closeable {
  private final int runsAtOnce;
  private final AtomicInteger backlogs = new AtomicInteger();
  private @Nullable RabbitNode rabbit;
  private @Nullable PulsarWithProxies pulsar;
  private @Nullable PulsarClient pulsarClient;

  Brokers(int runsAtOnce) {
    this.runsAtOnce = runsAtOnce;
  }

  Backlog createBacklog(FlowCase flowCase) throws Exception {
    String name = "flow-" + backlogs.incrementAndGet();
    return flowCase.source().isPulsar()
        ? new PulsarBacklog(pulsar(), pulsarClient(), name, flowCase)
        : new RabbitBacklog(rabbit(), name, flowCase);
  }

  private synchronized RabbitNode rabbit() {
    if (rabbit == null) {
      rabbit = RabbitNode.start();
    }
    return rabbit;
  }

  private synchronized PulsarWithProxies pulsar() throws IOException {
    if (pulsar == null) {
      // With the default tick of a second, the time of the last retry would decide a run.
      pulsar =
          PulsarWithProxies.start(
              runsAtOnce,
              List.of(
                  "delayedDeliveryTickTimeMillis=50",
                  "managedLedgerCacheSizeMB=400",
                  "managedLedgerCacheEvictionTimeThresholdMillis=60000"),
              List.of("-Xmx1g", "-XX:MaxDirectMemorySize=1g"));
    }
    return pulsar;
  }

  private synchronized PulsarClient pulsarClient() throws IOException {
    if (pulsarClient == null) {
      pulsarClient = PulsarClient.builder().serviceUrl(pulsar().node().serviceUrl()).build();
    }
    return pulsarClient;
  }

  @Override
  public synchronized void close() throws IOException {
    if (rabbit != null) {
      rabbit.close();
    }
    try {
      if (pulsarClient != null) {
        pulsarClient.close();
      }
    } finally {
      if (pulsar != null) {
        pulsar.close();
      }
    }
  }
}
