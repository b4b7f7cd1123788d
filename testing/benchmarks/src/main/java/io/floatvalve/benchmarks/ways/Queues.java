package io.floatvalve.benchmarks.ways;

import io.floatvalve.Messaging;
import io.floatvalve.benchmarks.Progress;
import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.broker.QueueSettings;
import io.floatvalve.benchmarks.broker.QueueSettings.Batching;
import io.floatvalve.benchmarks.library.Payloads;
import io.floatvalve.benchmarks.library.Usage;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.BitSet;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.function.IntFunction;

/**
 * The queues of one run. The runner fills them before the run and reads them afterwards, with a
 * plain client, so that the contestant's JVM runs only the code that is measured.
 */
final class Queues implements AutoCloseable {
  private static final QueueSettings QUORUM = new QueueSettings(Map.of(), 1, Batching.IN_ORDER);
  private static final QueueSettings CLASSIC =
      new QueueSettings(Map.of("x-queue-type", "classic"), 1, Batching.IN_ORDER);
  private static final QueueSettings SINGLE_ACTIVE =
      new QueueSettings(
          Map.of(
              "x-queue-type", "quorum", "x-single-active-consumer", true, "x-delivery-limit", -1),
          1,
          Batching.BY_KEY);
  private static final int MAX_UNCONFIRMED = 100_000;
  private static final int KEYS = 100;

  /** Neighbours share a key, so that Pulsar's batches are as large as without keys. */
  private static final int MESSAGES_WITH_ONE_KEY = 100;

  private final Broker broker;
  private final Task task;
  private final Map<String, Broker.Queue> created = new HashMap<>();

  Queues(Broker broker, Task task) {
    this.broker = broker;
    this.task = task;
  }

  void prepare(Job job) throws Exception {
    switch (job) {
      case PUBLISH_ONE_BY_ONE,
          PUBLISH_FROM_THREADS,
          PUBLISH,
          PUBLISH_WITH_MORE_WORK,
          PUBLISH_WITH_KEYS,
          REQUEST_FROM_THREADS ->
          create(task.queue(), QUORUM);
      case REQUEST_ONE_BY_ONE -> create(task.queue(), CLASSIC);
      case READ -> fill();
      case READ_KEYS ->
          fill(
              SINGLE_ACTIVE,
              number -> "key-" + (number / MESSAGES_WITH_ONE_KEY % KEYS),
              payloads());
      case READ_JSON -> {
        byte[] json = Order.CODEC.encode(Order.ofSize(task.bytes())).payload();
        fill(QUORUM, number -> null, number -> json);
      }
      case RELAY, RELAY_BESIDE_WAITING, RETRY, DEAD_LETTER -> fillAndCreateTarget();
      case REPLAY, READ_DEAD_LETTERS -> {
        fillAndCreateTarget();
        try (Messaging nearby = broker.address().connect()) {
          Failures.deadLetterAll(task, nearby, Progress.fromNow(task.messages()));
        }
      }
    }
  }

  private Broker.Queue create(String name, QueueSettings settings) throws Exception {
    Broker.Queue queue = broker.createQueue(name, settings);
    created.put(name, queue);
    return queue;
  }

  private void fillAndCreateTarget() throws Exception {
    fill();
    create(task.target(), QUORUM);
  }

  private void fill() throws Exception {
    fill(QUORUM, number -> null, payloads());
  }

  private void fill(QueueSettings settings, Usage.KeyFunction keys, IntFunction<byte[]> payloads)
      throws Exception {
    Broker.Queue backlog = create(task.queue(), settings);
    for (int number = 0; number < task.messages(); number++) {
      backlog.publish(keys.keyOf(number), payloads.apply(number));
      if ((number + 1) % MAX_UNCONFIRMED == 0) {
        backlog.awaitConfirms();
      }
    }
    backlog.awaitConfirms();
  }

  /** Each has its number and random letters, because zeros would be too easy to compress. */
  private IntFunction<byte[]> payloads() {
    byte[] letters = new byte[task.bytes()];
    SplittableRandom random = new SplittableRandom(letters.length);
    for (int i = 0; i < letters.length; i++) {
      letters[i] = (byte) random.nextInt('a', 'z' + 1);
    }
    return number -> ByteBuffer.wrap(letters.clone()).putInt(number).array();
  }

  /** Throws unless the messages are where the contestant should have left them. */
  void require(Contestant.Leaves expected) throws Exception {
    switch (expected) {
      case ONLY_ITS_COUNT -> {}
      case ALL_IN_THE_QUEUE -> require(task.queue(), task.messages());
      case ALL_IN_THE_TARGET -> require(task.target(), task.messages());
      case NONE_IN_THE_TARGET -> require(task.target(), 0);
      case ALL_REPLAYED -> {
        require(task.target(), 0);
        require(task.queue(), task.messages());
      }
    }
  }

  private void require(String queue, int expected) throws Exception {
    BitSet found = new BitSet();
    Objects.requireNonNull(created.get(queue))
        .drain(payload -> found.set(Payloads.numberOf(payload)));
    if (found.cardinality() != expected) {
      throw new IllegalStateException(
          "Expected %d messages in %s, but found %d"
              .formatted(expected, queue, found.cardinality()));
    }
  }

  @Override
  public void close() throws IOException {
    for (var each : created.entrySet()) {
      each.getValue().close();
      broker.delete(each.getKey());
    }
  }
}
