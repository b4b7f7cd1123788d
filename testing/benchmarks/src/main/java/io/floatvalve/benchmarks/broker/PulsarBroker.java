package io.floatvalve.benchmarks.broker;

import io.floatvalve.benchmarks.broker.QueueSettings.Batching;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.PulsarLimits;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.PulsarRest;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.BatcherBuilder;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.TypedMessageBuilder;
import org.jspecify.annotations.Nullable;

/** Pulsar, whose topics its own client fills. */
final class PulsarBroker implements Broker {
  private static final int BATCH_MESSAGES = 100;
  private static final List<String> OPTIONS =
      List.of(
          "-Xmx1g",
          "-XX:MaxDirectMemorySize=4g",
          // The bookie frees the space of a deleted topic within seconds.
          "-Dbookie.gcWaitTime=5000",
          "-Dbookie.logSizeLimit=" + (64 << 20));

  private final PulsarNode pulsar;
  private final PulsarClient client;

  PulsarBroker(int proxies, List<String> configuration) throws IOException {
    List<String> all = new ArrayList<>(configuration);
    all.add("managedLedgerCacheEvictionTimeThresholdMillis=60000");
    pulsar = PulsarNode.startWithProxies(proxies, all, OPTIONS);
    client = PulsarClient.builder().serviceUrl(pulsar.serviceUrl()).build();
  }

  @Override
  public Kind kind() {
    return Kind.PULSAR;
  }

  @Override
  public Address address() {
    return new Address(pulsar.serviceUrl(), null);
  }

  @Override
  public void restart(Duration downtime) throws InterruptedException {
    pulsar.stop();
    Thread.sleep(downtime.toMillis());
    pulsar.restart();
  }

  @Override
  public void setMemoryAlarm(boolean on) {
    throw new UnsupportedOperationException("Pulsar has no memory alarm");
  }

  @Override
  public Detour openDetour() {
    FaultProxy proxy = pulsar.openProxy();
    String url = "pulsar://" + proxy.host() + ":" + proxy.port();
    Address address = new Address(url, PulsarNode.listenerName(proxy.port()));
    return new Detour(proxy, address, proxy::close);
  }

  @Override
  public Queue createQueue(String name, QueueSettings settings) throws IOException {
    PulsarRest rest = pulsar.rest();
    if (settings.partitions() > 1) {
      rest.createPartitionedTopic(name, settings.partitions());
    } else {
      rest.createTopic(name);
    }
    rest.createSubscription(name, SUBSCRIPTION);
    // The broker caches messages only for connected consumers. Without the cache, parallel runs
    // queue at the bookie, which serves each in proportion to its prefetch.
    Consumer<byte[]> cacheKeeper =
        client.newConsumer().topic(name).subscriptionName("cache").startPaused(true).subscribe();
    return new Topic(name, createProducer(name, settings.batching()), cacheKeeper);
  }

  @Override
  public void delete(String queue) {
    pulsar.rest().deleteTopic(queue);
  }

  /** Only sizes and flushes end a batch, so that all runs of a case receive the same batches. */
  private Producer<byte[]> createProducer(String topic, Batching batching) throws IOException {
    boolean byKey = batching == Batching.BY_KEY;
    return client
        .newProducer()
        .topic(topic)
        .blockIfQueueFull(true)
        .enableBatching(batching != Batching.NONE)
        .batcherBuilder(byKey ? BatcherBuilder.KEY_BASED : BatcherBuilder.DEFAULT)
        .batchingMaxMessages(byKey ? 10 * BATCH_MESSAGES : BATCH_MESSAGES)
        .batchingMaxPublishDelay(10, TimeUnit.SECONDS)
        .create();
  }

  @Override
  public void close() throws IOException {
    try (pulsar) {
      client.close();
    }
  }

  private final class Topic implements Queue {
    private final String name;
    private final Producer<byte[]> producer;
    private final Consumer<byte[]> cacheKeeper;
    private final List<CompletableFuture<?>> sent = new ArrayList<>();

    Topic(String name, Producer<byte[]> producer, Consumer<byte[]> cacheKeeper) {
      this.name = name;
      this.producer = producer;
      this.cacheKeeper = cacheKeeper;
    }

    @Override
    public void publish(@Nullable String key, byte[] payload) {
      TypedMessageBuilder<byte[]> message = producer.newMessage().value(payload);
      if (key != null) {
        message.key(key);
      }
      sent.add(message.sendAsync());
    }

    @Override
    public void awaitConfirms() throws IOException {
      producer.flush();
      sent.forEach(CompletableFuture::join);
      sent.clear();
    }

    @Override
    public void limitPublishRate(int messagesPerSecond) {
      pulsar
          .rest()
          .topicLimits(name)
          .setPublishRate(PulsarLimits.Rate.ofMessages(messagesPerSecond));
    }

    @Override
    public void drain(java.util.function.Consumer<byte[]> reader) throws IOException {
      new PulsarBacklog(pulsar.rest(), client).drain(name, reader);
    }

    @Override
    public void close() throws IOException {
      producer.close();
      cacheKeeper.close();
    }
  }
}
