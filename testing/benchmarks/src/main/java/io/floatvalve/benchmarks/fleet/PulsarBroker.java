package io.floatvalve.benchmarks.fleet;

import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.PulsarWithProxies;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;

/** Pulsar, with a topic for each run. Messages are not batched, so any instance can get any. */
final class PulsarBroker implements Broker {
  private final PulsarWithProxies pulsar;
  private final PulsarClient client;

  PulsarBroker(int proxies) throws IOException {
    pulsar =
        PulsarWithProxies.start(
            proxies,
            List.of(
                "managedLedgerCacheEvictionTimeThresholdMillis=60000",
                "managedLedgerCacheSizeMB=200"),
            List.of("-Xmx1g", "-XX:MaxDirectMemorySize=1g"));
    client = PulsarClient.builder().serviceUrl(pulsar.node().serviceUrl()).build();
  }

  @Override
  public Kind kind() {
    return Kind.PULSAR;
  }

  @Override
  public Address address() {
    return new Address(pulsar.node().serviceUrl(), null);
  }

  @Override
  public Detour openDetour() {
    FaultProxy proxy = pulsar.borrowProxy();
    String url = "pulsar://" + proxy.host() + ":" + proxy.port();
    Address address = new Address(url, PulsarWithProxies.listenerName(proxy.port()));
    return new Detour(proxy, address, () -> pulsar.returnProxy(proxy));
  }

  @Override
  public Queue createQueue(String name) throws IOException {
    pulsar.node().rest().createTopic(name);
    pulsar.node().rest().createSubscription(name, Instance.SUBSCRIPTION);
    // The broker caches only for connected consumers. Otherwise the bookie would limit a backlog.
    Consumer<byte[]> idle =
        client.newConsumer().topic(name).subscriptionName("cache").startPaused(true).subscribe();
    Producer<byte[]> producer = client.newProducer().topic(name).enableBatching(false).create();
    List<CompletableFuture<?>> sent = new ArrayList<>();
    return new Queue() {
      @Override
      public void publish(byte[] payload) {
        sent.add(producer.sendAsync(payload));
      }

      @Override
      public void awaitConfirms() {
        sent.forEach(CompletableFuture::join);
      }

      @Override
      public void close() throws IOException {
        producer.close();
        idle.close();
      }
    };
  }

  @Override
  public void close() throws IOException {
    try (pulsar) {
      client.close();
    }
  }
}
