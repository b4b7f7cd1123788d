package io.floatvalve.benchmarks;

import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.testkit.PulsarNode;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.stream.IntStream;
import org.apache.pulsar.client.api.BatcherBuilder;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.ProducerBuilder;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;
import org.apache.pulsar.client.api.Schema;
import org.springframework.pulsar.core.PulsarTemplate;

/** Compares ways to publish many messages to Pulsar. */
final class PulsarBulk implements AutoCloseable {
  private static final int LIST = 20_000;
  private static final List<String> KEYS =
      IntStream.range(0, 10).mapToObj(i -> "key-" + i).toList();

  private enum Tuning {
    NONE,
    LARGE_BATCHES,
    BATCHES_BY_KEY,
    MIXED_BATCHES
  }

  private enum Case {
    BATCHES("`publishAll` of 20,000 × 1 KB", 1_024),
    NO_BATCHES("`publishAll` of 20,000 × 1 KB, without batches", 1_024),
    WITH_KEYS("`publishAsync` of 20,000 × 100 B with 10 keys, batches by key", 100);

    final String title;
    final int bytes;

    Case(String title, int bytes) {
      this.title = title;
      this.bytes = bytes;
    }

    void configure(ProducerBuilder<?> producer, Tuning tuning) {
      producer.enableBatching(this != NO_BATCHES);
      if (this == WITH_KEYS || tuning == Tuning.BATCHES_BY_KEY) {
        producer.batcherBuilder(BatcherBuilder.KEY_BASED);
      }
      if (tuning == Tuning.MIXED_BATCHES) {
        producer.batcherBuilder(BatcherBuilder.DEFAULT);
      }
      if (tuning == Tuning.LARGE_BATCHES) {
        producer
            .batchingMaxPublishDelay(10, TimeUnit.MILLISECONDS)
            .batchingMaxMessages(10_000)
            .batchingMaxBytes(1 << 20);
      }
    }
  }

  private final PulsarNode node;
  private final PulsarClient client;
  private final PulsarMessaging messaging;
  private final BulkOptions options;
  private int topics;

  PulsarBulk(PulsarNode node, BulkOptions options) throws PulsarClientException {
    this.node = node;
    this.options = options;
    client = PulsarClient.builder().serviceUrl(node.serviceUrl()).build();
    messaging = PulsarMessaging.create(node.serviceUrl());
  }

  void measure(Report report) throws Exception {
    for (Case each : Case.values()) {
      var comparison =
          new Comparison<BulkSender>("Pulsar's client", plain(each, Tuning.NONE))
              .add("spring-pulsar", spring(each, Tuning.NONE));
      if (each != Case.NO_BATCHES) {
        comparison
            .add("Pulsar's client, large batches", plain(each, Tuning.LARGE_BATCHES))
            .add("spring-pulsar, large batches", spring(each, Tuning.LARGE_BATCHES))
            .add("Floatvalve, large batches", floatvalve(each, Tuning.LARGE_BATCHES));
      }
      if (each == Case.BATCHES) {
        comparison
            .add("Pulsar's client, batches by key", plain(each, Tuning.BATCHES_BY_KEY))
            .add("Floatvalve, `BatcherBuilder.DEFAULT`", floatvalve(each, Tuning.MIXED_BATCHES));
      }
      comparison.add("Floatvalve", floatvalve(each, Tuning.NONE));
      options.measure(report, "Pulsar: " + each.title, comparison, sender -> run(sender, each));
    }
  }

  private Progress run(BulkSender sender, Case what) throws Exception {
    String topic = "bulk-" + topics++;
    node.rest().createTopic(topic);
    Progress progress = options.run(sender, topic, LIST, what.bytes);
    node.rest().deleteTopic(topic);
    return progress;
  }

  private static <R> List<CompletableFuture<R>> sendEach(
      List<byte[]> list, BiFunction<byte[], String, CompletableFuture<R>> send) {
    List<CompletableFuture<R>> answers = new ArrayList<>(list.size());
    for (byte[] payload : list) {
      answers.add(send.apply(payload, KEYS.get(answers.size() % KEYS.size())));
    }
    return answers;
  }

  private BulkSender plain(Case what, Tuning tuning) {
    return (topic, lists) -> {
      ProducerBuilder<byte[]> builder = client.newProducer().topic(topic).blockIfQueueFull(true);
      what.configure(builder, tuning);
      try (Producer<byte[]> producer = builder.create()) {
        for (List<byte[]> list : lists) {
          var answers =
              sendEach(
                  list,
                  (payload, key) ->
                      what == Case.WITH_KEYS
                          ? producer.newMessage().key(key).value(payload).sendAsync()
                          : producer.sendAsync(payload));
          producer.flush();
          answers.forEach(CompletableFuture::join);
        }
      }
    };
  }

  private BulkSender spring(Case what, Tuning tuning) {
    return (topic, lists) -> {
      var producers =
          SpringPulsar.producers(
              client, producer -> what.configure(producer.blockIfQueueFull(true), tuning));
      PulsarTemplate<byte[]> template = new PulsarTemplate<>(producers);
      try {
        for (List<byte[]> list : lists) {
          sendEach(
                  list,
                  (payload, key) ->
                      what == Case.WITH_KEYS
                          ? template
                              .newMessage(payload)
                              .withTopic(topic)
                              .withSchema(Schema.BYTES)
                              .withMessageCustomizer(message -> message.key(key))
                              .sendAsync()
                          : template.sendAsync(topic, payload, Schema.BYTES))
              .forEach(CompletableFuture::join);
        }
      } finally {
        producers.destroy();
      }
    };
  }

  private BulkSender floatvalve(Case what, Tuning tuning) {
    return (topic, lists) -> {
      try (Publisher<byte[]> publisher =
          messaging
              .publisher(topic)
              .configureProducer(producer -> what.configure(producer, tuning))
              .open()) {
        lists.forEach(
            what == Case.WITH_KEYS
                ? list -> publishWithKeys(publisher, list)
                : publisher::publishAll);
      }
    };
  }

  private static void publishWithKeys(Publisher<byte[]> publisher, List<byte[]> list) {
    for (var answer :
        sendEach(
            list, (payload, key) -> publisher.publishAsync(payload, message -> message.key(key)))) {
      if (answer.join() instanceof PublishOutcome.Unconfirmed failed) {
        throw new IllegalStateException(failed.toString());
      }
    }
  }

  @Override
  public void close() throws PulsarClientException {
    messaging.close();
    client.close();
  }
}
