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

    /** Tuning trades latency for larger batches. */
    void configure(ProducerBuilder<?> producer, boolean tuned) {
      producer.enableBatching(this != NO_BATCHES);
      if (this == WITH_KEYS) {
        producer.batcherBuilder(BatcherBuilder.KEY_BASED);
      }
      if (tuned) {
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
          new Comparison<BulkSender>("Pulsar's client", plain(each, false))
              .add("spring-pulsar", spring(each, false));
      if (each != Case.NO_BATCHES) {
        comparison
            .add("Pulsar's client, large batches", plain(each, true))
            .add("spring-pulsar, large batches", spring(each, true))
            .add("Floatvalve, large batches", floatvalve(each, true));
      }
      comparison.add("Floatvalve", floatvalve(each, false));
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

  private BulkSender plain(Case what, boolean tuned) {
    return (topic, lists) -> {
      ProducerBuilder<byte[]> builder = client.newProducer().topic(topic).blockIfQueueFull(true);
      what.configure(builder, tuned);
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

  private BulkSender spring(Case what, boolean tuned) {
    return (topic, lists) -> {
      var producers =
          SpringPulsar.producers(
              client, producer -> what.configure(producer.blockIfQueueFull(true), tuned));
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

  private BulkSender floatvalve(Case what, boolean tuned) {
    return (topic, lists) -> {
      try (Publisher<byte[]> publisher =
          messaging
              .publisher(topic)
              .configureProducer(producer -> what.configure(producer, tuned))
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
