package io.floatvalve.benchmarks;

import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import io.floatvalve.benchmarks.library.FloatvalveLibrary;
import io.floatvalve.benchmarks.library.SpringPulsar;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.testkit.PulsarNode;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.HdrHistogram.Recorder;
import org.apache.pulsar.client.api.BatcherBuilder;
import org.apache.pulsar.client.api.MessageId;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.ProducerBuilder;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;
import org.apache.pulsar.client.api.Schema;
import org.springframework.pulsar.core.PulsarTemplate;

/** Compares ways to publish many messages to Pulsar. */
final class PulsarBulk implements AutoCloseable {
  private static final int LIST = 20_000;
  private static final int PACED_SECONDS = 2;
  private static final String LARGE_BATCHES = "Floatvalve, large batches";
  private static final List<String> KEYS =
      IntStream.range(0, LIST).mapToObj(i -> "key-" + i).toList();

  private enum Case {
    BATCHES("`publishAll` of 20,000 × 1 KB", 1_024, 1),
    NO_BATCHES("`publishAll` of 20,000 × 1 KB, without batches", 1_024, 1),
    FEW_KEYS("`publishAsync` of 20,000 × 100 B with 10 keys", 100, 10),
    MANY_KEYS("`publishAsync` of 20,000 × 300 B with 100 keys", 300, 100),
    DIFFERENT_KEYS("`publishAsync` of 20,000 × 300 B with all different keys", 300, LIST);

    final String title;
    final int bytes;
    final int keys;

    Case(String title, int bytes, int keys) {
      this.title = title;
      this.bytes = bytes;
      this.keys = keys;
    }

    boolean setsKeys() {
      return keys > 1;
    }

    void configure(ProducerBuilder<?> producer) {
      producer.enableBatching(this != NO_BATCHES);
      if (setsKeys()) {
        producer.batcherBuilder(BatcherBuilder.KEY_BASED);
      }
    }
  }

  /** Sends a message with Pulsar's client. */
  @FunctionalInterface
  private interface Send {
    CompletableFuture<MessageId> with(Producer<byte[]> producer, byte[] payload, String key);
  }

  private final PulsarNode node;
  private final PulsarClient client;
  private final PulsarMessaging messaging;
  private final BulkOptions options;
  private final WaitingThreads threads = new WaitingThreads();
  private final Recorder latencies = new Recorder(3);
  private int topics;

  PulsarBulk(PulsarNode node, BulkOptions options) throws PulsarClientException {
    this.node = node;
    this.options = options;
    client = PulsarClient.builder().serviceUrl(node.serviceUrl()).build();
    messaging = PulsarMessaging.create(node.serviceUrl());
  }

  void measure(Report report) throws Exception {
    measureLists(
        report,
        Case.BATCHES,
        peers(Case.BATCHES)
            .add(
                "Pulsar's client, `KEY_BASED`, copied payloads",
                plain(
                    Case.BATCHES,
                    (producer, payload, key) -> producer.sendAsync(payload.clone()),
                    producer -> producer.batcherBuilder(BatcherBuilder.KEY_BASED)))
            .add(
                "Floatvalve, `BatcherBuilder.DEFAULT`",
                floatvalve(
                    Case.BATCHES, producer -> producer.batcherBuilder(BatcherBuilder.DEFAULT)))
            .add(LARGE_BATCHES, floatvalve(Case.BATCHES, PulsarBulk::largeBatches)));
    if (options.extraCases()) {
      measureLists(report, Case.NO_BATCHES, peers(Case.NO_BATCHES));
    }
    measureLists(
        report,
        Case.FEW_KEYS,
        batchers(Case.FEW_KEYS)
            .add("spring-pulsar, `KEY_BASED`", spring(Case.FEW_KEYS))
            .add("a minimal wrapper, `KEY_BASED`", plain(Case.FEW_KEYS, this::sendWrapped)));
    measureLists(
        report,
        Case.MANY_KEYS,
        batchers(Case.MANY_KEYS)
            .add(LARGE_BATCHES, floatvalve(Case.MANY_KEYS, PulsarBulk::largeBatches)));
    measureLists(report, Case.DIFFERENT_KEYS, batchers(Case.DIFFERENT_KEYS));
    options.measure(
        report,
        "Pulsar: `publish` of 1 KB from 64 threads",
        new Comparison<BulkSender>("Pulsar's client", this::sendOnAllThreads)
            .add("Floatvalve", this::publishOnAllThreads),
        sender -> run(sender, 1, 1_024));
    if (options.extraCases()) {
      options.measure(
          report,
          "Pulsar: " + Report.Case.LATENCY.title + " with 100 keys",
          new Comparison<Consumer<ProducerBuilder<?>>>("Floatvalve", producer -> {})
              .add(LARGE_BATCHES, PulsarBulk::largeBatches),
          this::runPaced);
    }
  }

  private static void largeBatches(ProducerBuilder<?> producer) {
    producer
        .batchingMaxPublishDelay(10, TimeUnit.MILLISECONDS)
        .batchingMaxBytes(1 << 20)
        .batchingMaxMessages(4_000);
  }

  private Progress runPaced(Consumer<ProducerBuilder<?>> settings) throws InterruptedException {
    String topic = "bulk-" + topics++;
    node.rest().createTopic(topic);
    byte[] payload = new byte[Case.MANY_KEYS.bytes];
    try (Publisher<byte[]> publisher =
        messaging.publisher(topic).configureProducer(settings).open()) {
      Progress progress = new Progress(Report.PACED_RATE * PACED_SECONDS, Report.PACED_RATE);
      FloatvalveLibrary.publishEach(
          progress,
          i ->
              publisher.publishAsync(
                  payload, message -> message.key(KEYS.get(i % Case.MANY_KEYS.keys))));
      return progress;
    }
  }

  private Comparison<BulkSender> peers(Case what) {
    Send send = (producer, payload, key) -> producer.sendAsync(payload);
    return new Comparison<BulkSender>("Pulsar's client", plain(what, send))
        .add("spring-pulsar", spring(what));
  }

  /** Each library also runs with the batcher that is the default of the other one. */
  private Comparison<BulkSender> batchers(Case what) {
    Send send = PulsarBulk::sendWithKey;
    return new Comparison<BulkSender>("Pulsar's client", plain(what, send, producer -> {}))
        .addSecondReference("Pulsar's client, `KEY_BASED`", plain(what, send))
        .add(
            "Floatvalve, `BatcherBuilder.DEFAULT`",
            floatvalve(what, producer -> producer.batcherBuilder(BatcherBuilder.DEFAULT)));
  }

  private void measureLists(Report report, Case what, Comparison<BulkSender> others)
      throws Exception {
    options.measure(
        report,
        "Pulsar: " + what.title,
        others.add("Floatvalve", floatvalve(what, what::configure)),
        sender -> run(sender, LIST, what.bytes));
  }

  private Progress run(BulkSender sender, int listLength, int bytes) throws Exception {
    String topic = "bulk-" + topics++;
    node.rest().createTopic(topic);
    Progress progress = options.run(sender, topic, listLength, bytes);
    node.rest().deleteTopic(topic);
    return progress;
  }

  private static <R> List<CompletableFuture<R>> sendEach(
      Case what, List<byte[]> list, BiFunction<byte[], String, CompletableFuture<R>> send) {
    List<CompletableFuture<R>> answers = new ArrayList<>(list.size());
    for (byte[] payload : list) {
      answers.add(send.apply(payload, KEYS.get(answers.size() % what.keys)));
    }
    return answers;
  }

  private static CompletableFuture<MessageId> sendWithKey(
      Producer<byte[]> producer, byte[] payload, String key) {
    return producer.newMessage().key(key).value(payload).sendAsync();
  }

  /** Does only what Floatvalve cannot avoid, so its rate is the limit for Floatvalve. */
  private CompletableFuture<MessageId> sendWrapped(
      Producer<byte[]> producer, byte[] payload, String key) {
    long start = System.nanoTime();
    CompletableFuture<MessageId> own = new CompletableFuture<>();
    var unused =
        sendWithKey(producer, payload.clone(), key)
            .whenComplete(
                (id, error) -> {
                  latencies.recordValue((System.nanoTime() - start) / 1_000);
                  if (error == null) {
                    own.complete(id);
                  } else {
                    own.completeExceptionally(error);
                  }
                });
    return own;
  }

  private BulkSender plain(Case what, Send send) {
    return plain(what, send, what::configure);
  }

  private BulkSender plain(Case what, Send send, Consumer<ProducerBuilder<?>> settings) {
    return (topic, lists) -> {
      ProducerBuilder<byte[]> builder = client.newProducer().topic(topic).blockIfQueueFull(true);
      settings.accept(builder);
      try (Producer<byte[]> producer = builder.create()) {
        for (List<byte[]> list : lists) {
          var answers = sendEach(what, list, (payload, key) -> send.with(producer, payload, key));
          producer.flush();
          answers.forEach(CompletableFuture::join);
        }
      }
    };
  }

  private BulkSender spring(Case what) {
    return (topic, lists) -> {
      var producers =
          SpringPulsar.producers(
              client, producer -> what.configure(producer.blockIfQueueFull(true)));
      PulsarTemplate<byte[]> template = new PulsarTemplate<>(producers);
      try {
        for (List<byte[]> list : lists) {
          sendEach(
                  what,
                  list,
                  (payload, key) ->
                      what.setsKeys()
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

  private BulkSender floatvalve(Case what, Consumer<ProducerBuilder<?>> settings) {
    return (topic, lists) -> {
      try (Publisher<byte[]> publisher =
          messaging.publisher(topic).configureProducer(settings).open()) {
        lists.forEach(
            what.setsKeys()
                ? list -> publishWithKeys(what, publisher, list)
                : publisher::publishAll);
      }
    };
  }

  private static void publishWithKeys(Case what, Publisher<byte[]> publisher, List<byte[]> list) {
    for (var answer :
        sendEach(
            what,
            list,
            (payload, key) -> publisher.publishAsync(payload, message -> message.key(key)))) {
      if (answer.join() instanceof PublishOutcome.Unconfirmed failed) {
        throw new IllegalStateException(failed.toString());
      }
    }
  }

  private void sendOnAllThreads(String topic, Iterable<List<byte[]>> lists) throws Exception {
    try (Producer<byte[]> producer = client.newProducer().topic(topic).create()) {
      threads
          .onAll(
              (same, own) -> {
                for (List<byte[]> single : own) {
                  producer.send(single.get(0));
                }
              })
          .publish(topic, lists);
    }
  }

  private void publishOnAllThreads(String topic, Iterable<List<byte[]>> lists) throws Exception {
    try (Publisher<byte[]> publisher = messaging.publisher(topic).open()) {
      threads
          .onAll((same, own) -> own.forEach(single -> publisher.publish(single.get(0))))
          .publish(topic, lists);
    }
  }

  @Override
  public void close() throws PulsarClientException {
    threads.close();
    messaging.close();
    client.close();
  }
}
