package io.floatvalve.benchmarks;

import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import io.floatvalve.benchmarks.library.SpringPulsar;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.testkit.PulsarNode;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Iterator;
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
  private static final String UNBATCHED = "Pulsar's client without batches";
  private static final String LARGE_BATCHES = "Floatvalve, large batches";
  private static final List<String> KEYS =
      IntStream.range(0, LIST).mapToObj(i -> "key-" + i).toList();

  private enum Case {
    BATCHES("`publishAll` of 20,000 × 1 KB", 1_024, 1, 1),
    NO_BATCHES("`publishAll` of 20,000 × 1 KB, without batches", 1_024, 1, 1),
    FEW_KEYS("`publishAsync` of 20,000 × 100 B with 10 alternating keys", 100, 10, 1),
    RUNS("`publishAsync` of 20,000 × 100 B with runs of 100 for each key", 100, 10, 100),
    DIFFERENT_KEYS("`publishAsync` of 20,000 × 300 B with all different keys", 300, LIST, 1);

    final String title;
    final int bytes;
    final int keys;
    final int run;

    Case(String title, int bytes, int keys, int run) {
      this.title = title;
      this.bytes = bytes;
      this.keys = keys;
      this.run = run;
    }

    boolean setsKeys() {
      return keys > 1;
    }

    void configure(ProducerBuilder<?> producer) {
      producer.enableBatching(this != NO_BATCHES);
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
            .add("a minimal wrapper", plain(Case.BATCHES, this::sendWrapped))
            .add(LARGE_BATCHES, floatvalve(Case.BATCHES, PulsarBulk::largeBatches)));
    if (options.extraCases()) {
      measureLists(report, Case.NO_BATCHES, peers(Case.NO_BATCHES));
    }
    for (Case each : List.of(Case.FEW_KEYS, Case.RUNS, Case.DIFFERENT_KEYS)) {
      measureLists(report, each, batchers(each));
    }
    measureBothSides(report, Case.FEW_KEYS);
    options.measure(
        report,
        "Pulsar: `publish` of 1 KB from 64 threads",
        new Comparison<BulkSender>("Pulsar's client", this::sendOnAllThreads)
            .add("Floatvalve", this::publishOnAllThreads),
        sender -> run(sender, 1, 1_024));
  }

  /** A message that is not in a batch also costs the broker and the consumer more. */
  private void measureBothSides(Report report, Case what) throws Exception {
    Send send = PulsarBulk::sendWithKey;
    options.measure(
        report,
        "Pulsar: publishing and consuming 20,000 × 100 B with 10 alternating keys",
        new Comparison<BulkSender>("Pulsar's client", withConsumer(plain(what, send)))
            .addSecondReference(
                UNBATCHED, withConsumer(plain(what, send, Case.NO_BATCHES::configure)))
            .add("Floatvalve, `KEY_BASED`", withConsumer(floatvalve(what, PulsarBulk::byKey)))
            .add("Floatvalve", withConsumer(floatvalve(what, what::configure))),
        sender -> run(sender, LIST, what.bytes));
  }

  /** Lets each list wait until Pulsar's own consumer has received the one before it. */
  private BulkSender withConsumer(BulkSender sender) {
    return (topic, lists) -> {
      try (var consumer = client.newConsumer().topic(topic).subscriptionName("s").subscribe()) {
        Iterator<List<byte[]>> all = lists.iterator();
        sender.publish(topic, () -> new Consuming(all, consumer));
      }
    };
  }

  private static final class Consuming implements Iterator<List<byte[]>> {
    private final Iterator<List<byte[]>> lists;
    private final org.apache.pulsar.client.api.Consumer<byte[]> consumer;
    private int published;

    Consuming(
        Iterator<List<byte[]>> lists, org.apache.pulsar.client.api.Consumer<byte[]> consumer) {
      this.lists = lists;
      this.consumer = consumer;
    }

    @Override
    public boolean hasNext() {
      try {
        for (; published > 0; published--) {
          var unused = consumer.acknowledgeAsync(consumer.receive());
        }
      } catch (PulsarClientException e) {
        throw new UncheckedIOException(e);
      }
      return lists.hasNext();
    }

    @Override
    public List<byte[]> next() {
      List<byte[]> list = lists.next();
      published = list.size();
      return list;
    }
  }

  private static void byKey(ProducerBuilder<?> producer) {
    producer.batcherBuilder(BatcherBuilder.KEY_BASED);
  }

  private static void largeBatches(ProducerBuilder<?> producer) {
    producer
        .batchingMaxPublishDelay(10, TimeUnit.MILLISECONDS)
        .batchingMaxBytes(1 << 20)
        .batchingMaxMessages(4_000);
  }

  private Comparison<BulkSender> peers(Case what) {
    Send send = (producer, payload, key) -> producer.sendAsync(payload);
    return new Comparison<BulkSender>("Pulsar's client", plain(what, send))
        .add("spring-pulsar", spring(what));
  }

  /** Only without batches does Pulsar's client keep the same orders as Floatvalve. */
  private Comparison<BulkSender> batchers(Case what) {
    Send send = PulsarBulk::sendWithKey;
    return new Comparison<BulkSender>("Pulsar's client", plain(what, send))
        .addSecondReference(UNBATCHED, plain(what, send, Case.NO_BATCHES::configure))
        .add("Pulsar's client, `KEY_BASED`", plain(what, send, PulsarBulk::byKey))
        .add(
            "Floatvalve, `DEFAULT`",
            floatvalve(what, producer -> producer.batcherBuilder(BatcherBuilder.DEFAULT)))
        .add("Floatvalve, `KEY_BASED`", floatvalve(what, PulsarBulk::byKey));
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
      answers.add(send.apply(payload, KEYS.get(answers.size() / what.run % what.keys)));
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
        producer
            .sendAsync(payload.clone())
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
          sendEach(what, list, (payload, key) -> template.sendAsync(topic, payload, Schema.BYTES))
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
