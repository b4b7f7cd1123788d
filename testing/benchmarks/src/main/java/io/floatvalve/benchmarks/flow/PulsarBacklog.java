package io.floatvalve.benchmarks.flow;

import io.floatvalve.Messaging;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.PulsarRest;
import io.floatvalve.testkit.PulsarWithProxies;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.BatcherBuilder;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;
import org.jspecify.annotations.Nullable;

/** A topic that Pulsar's client fills. */
final class PulsarBacklog implements Backlog {
  private static final int BATCH_MESSAGES = 100;

  private final PulsarWithProxies broker;
  private final String name;
  private final List<Job> jobs;
  private final Consumer<byte[]> cacheKeeper;
  private final Producer<byte[]> producer;
  private @Nullable FaultProxy proxy;

  PulsarBacklog(PulsarWithProxies broker, PulsarClient client, String name, FlowCase flowCase)
      throws IOException {
    this.broker = broker;
    this.name = name;
    this.jobs = flowCase.workload().jobs();
    PulsarRest rest = broker.node().rest();
    if (flowCase.source().partitions > 1) {
      rest.createPartitionedTopic(name, flowCase.source().partitions);
    } else {
      rest.createTopic(name);
    }
    rest.createSubscription(name, SUBSCRIPTION);
    // The broker caches messages only for connected consumers. Without the cache, parallel runs
    // queue at the bookie, which serves each in proportion to its prefetch.
    cacheKeeper =
        client.newConsumer().topic(name).subscriptionName("cache").startPaused(true).subscribe();
    // Only sizes and flushes end a batch, so that all runs of a case receive the same batches.
    producer =
        client
            .newProducer()
            .topic(name)
            .blockIfQueueFull(true)
            .enableBatching(flowCase.source().isBatched())
            .batcherBuilder(
                flowCase.handler().isKeyed() ? BatcherBuilder.KEY_BASED : BatcherBuilder.DEFAULT)
            .batchingMaxMessages(
                flowCase.handler().isKeyed() ? 10 * BATCH_MESSAGES : BATCH_MESSAGES)
            .batchingMaxPublishDelay(10, TimeUnit.SECONDS)
            .create();
  }

  @Override
  public String name() {
    return name;
  }

  @Override
  public void publish(int from, int to) throws Exception {
    List<CompletableFuture<?>> sent = new ArrayList<>();
    for (int i = from; i < to; i++) {
      sent.add(
          producer
              .newMessage()
              .key(jobs.get(i).keyName())
              .value(jobs.get(i).payload(i))
              .sendAsync());
    }
    producer.flush();
    sent.forEach(CompletableFuture::join);
  }

  @Override
  public FaultProxy openProxy() {
    proxy = broker.borrowProxy();
    return proxy;
  }

  @Override
  public Messaging connect() {
    if (proxy == null) {
      return PulsarMessaging.create(broker.node().serviceUrl());
    }
    String listener = PulsarWithProxies.listenerName(proxy.port());
    return PulsarMessaging.builder()
        .serviceUrl("pulsar://" + proxy.host() + ":" + proxy.port())
        .client(client -> client.listenerName(listener))
        .build();
  }

  @Override
  public void close() throws IOException {
    if (proxy != null) {
      broker.returnProxy(proxy);
    }
    producer.close();
    cacheKeeper.close();
  }
}
