package io.floatvalve.benchmarks.compare;

import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.library.Consuming;
import io.floatvalve.benchmarks.library.Payloads;
import io.floatvalve.benchmarks.library.Usage;
import java.net.ConnectException;
import java.time.Duration;
import java.util.EnumSet;
import java.util.Map;
import java.util.Set;
import java.util.function.IntUnaryOperator;
import org.jspecify.annotations.Nullable;

/** One service in one situation. Nothing changes its fields once it has been defined. */
final class Row {
  enum Publishing {
    /** A plain client fills the queue before the service starts. */
    BACKLOG,
    ASYNC,
    BLOCKING,
    LIST
  }

  enum Trouble {
    LATE_CONFIRMS,
    BROKER_OUTAGE,
    HANDLER_OUTAGE,
    FAILING_KEY,
    /** Every tenth message fails once. */
    RETRIES,
    /** The service closes and starts again when it has handled half of the messages. */
    RESTART,
    /** Calls fail in an instance that will restart, and hang in one that will be killed. */
    OUTAGE_UNTIL_LAST_START,
    /** The network passes nothing on for {@link Row#stallMillis}. */
    STALL,
    /** A memory alarm, at whose end all connections are lost. */
    ALARM,
    /** SIGTERM, and SIGKILL after the grace period. A new process continues to consume. */
    SIGTERM,
    /** The first of two instances closes while messages keep arriving. */
    HANDOVER
  }

  /** When an outage begins and ends, counted from the first message. */
  static final int OUTAGE_START_MILLIS = 1_000;

  static final int OUTAGE_END_MILLIS = 7_000;

  final String name;
  final Broker.Kind broker;
  final int messages;
  int bytes = 100;
  Keys keys = Keys.NONE;
  Publishing publishing = Publishing.BACKLOG;
  IntUnaryOperator plannedMillis = number -> 0;
  Consuming consuming = Consuming.NONE;
  int handlerMillis;
  int batchSize = 1;
  boolean hasProportionalCalls;
  Duration batchWait = Duration.ofMillis(200);
  int listSize;
  boolean blocksIfQueueFull = true;
  boolean keepsFutures;
  int callbackMillis;
  boolean hasSecondJob;
  boolean forwards;
  boolean hasDeadLetters;
  private final Set<Trouble> troubles = EnumSet.noneOf(Trouble.class);
  int stallFromMillis = OUTAGE_START_MILLIS;
  int stallMillis = 3_000;
  int restarts;
  int kills;
  int killAfterMillis;
  int idleConsumers;
  int idlePublishers;
  Map<String, Object> queueArguments = Map.of();
  int partitions = 1;
  int queues = 1;
  int roundTripMillis;
  long linkBytesPerSecond = Long.MAX_VALUE;
  int quota;
  int heapMegabytes = 1_024;
  int expectedSeconds = 5;
  boolean needsTheProcessor;

  Row(Broker.Kind broker, String name, int messages) {
    this.name = broker + "/" + name;
    this.broker = broker;
    this.messages = messages;
    listSize = messages;
  }

  Row bytes(int size) {
    bytes = size;
    return this;
  }

  Row keys(Keys distribution) {
    keys = distribution;
    return this;
  }

  Row publish(Publishing how) {
    publishing = how;
    return this;
  }

  /** Publishes asynchronously. The function gives the time for the number of a message. */
  Row publishAt(IntUnaryOperator millis) {
    plannedMillis = millis;
    return publish(Publishing.ASYNC);
  }

  Row steady(int perSecond) {
    return publishAt(number -> number * 1_000 / perSecond).lasts(messages / perSecond);
  }

  Row consume(Consuming how, int millisPerCall) {
    consuming = how;
    handlerMillis = millisPerCall;
    return this;
  }

  Row listsOf(int size) {
    listSize = size;
    return this;
  }

  Row neverBlock() {
    blocksIfQueueFull = false;
    return this;
  }

  Row keepFutures() {
    keepsFutures = true;
    return this;
  }

  /** Lets the callback of each published message block before it records the outcome. */
  Row callbacks(int millis) {
    callbackMillis = millis;
    return this;
  }

  Row secondJob() {
    hasSecondJob = true;
    return this;
  }

  /** Sets the size of a batch, or how many messages a service pulls before it acknowledges. */
  Row batchesOf(int size) {
    batchSize = size;
    return this;
  }

  /** Lets a call with half of a batch take half of the time. */
  Row proportionalCalls() {
    hasProportionalCalls = true;
    return this;
  }

  Row onlyFullBatches() {
    batchWait = Duration.ofHours(1);
    return this;
  }

  /** Lets the handler publish each message to another queue, and wait for its confirm. */
  Row forward() {
    forwards = true;
    return this;
  }

  Row deadLetters() {
    hasDeadLetters = true;
    return this;
  }

  Row trouble(Trouble what) {
    troubles.add(what);
    return this;
  }

  Row stall(int fromMillis, int millis) {
    stallFromMillis = fromMillis;
    stallMillis = millis;
    return trouble(Trouble.STALL);
  }

  /** Lets the service close and start again this often, each time soon after its first call. */
  Row restarts(int count) {
    restarts = count;
    return this;
  }

  /** Kills the process this often after its restarts, each time this long after its first call. */
  Row kills(int count, int afterMillis) {
    kills = count;
    killAfterMillis = afterMillis;
    return this;
  }

  Row idleConsumers(int count) {
    idleConsumers = count;
    return this;
  }

  Row idlePublishers(int count) {
    idlePublishers = count;
    return this;
  }

  /** Without this, a queue is the quorum queue that {@code declare} creates. */
  Row classic() {
    queueArguments = Map.of("x-queue-type", "classic");
    return this;
  }

  /** Uses a quorum queue with the broker's default, which is 20 deliveries from RabbitMQ 4 on. */
  Row deliveryLimit() {
    queueArguments = Map.of("x-queue-type", "quorum");
    return this;
  }

  Row singleActiveConsumer() {
    queueArguments = Map.of("x-queue-type", "quorum", "x-single-active-consumer", true);
    return this;
  }

  Row oneBusyPartitionOf(int count) {
    return partitions(count).keys(Keys.ONE_PARTITION);
  }

  Row partitions(int count) {
    partitions = count;
    return this;
  }

  /** Spreads the messages over several queues or topics, each with its publisher and consumer. */
  Row queues(int count) {
    queues = count;
    return this;
  }

  Row roundTrip(int millis) {
    roundTripMillis = millis;
    return this;
  }

  Row link(int bytesPerSecond) {
    linkBytesPerSecond = bytesPerSecond;
    return this;
  }

  Row quota(int messagesPerSecond) {
    quota = messagesPerSecond;
    return this;
  }

  Row heap(int megabytes) {
    heapMegabytes = megabytes;
    return this;
  }

  /** Says about how long a run takes, so that rows of a similar length can run side by side. */
  Row lasts(int seconds) {
    expectedSeconds = seconds;
    return this;
  }

  /** Marks a row whose speed depends on the processor, so that nothing may run beside it. */
  Row busy() {
    needsTheProcessor = true;
    return this;
  }

  /** Returns the time after which a service stops waiting for its messages. */
  Duration limit() {
    return Duration.ofSeconds(30 + 2L * expectedSeconds);
  }

  boolean has(Trouble trouble) {
    return troubles.contains(trouble);
  }

  /** Returns how many processes one run has, one after the other. */
  int processes() {
    return 1 + kills + (has(Trouble.SIGTERM) && !endsAtSigterm() ? 1 : 0);
  }

  boolean hasQuorumQueues() {
    return broker == Broker.Kind.RABBIT && !queueArguments.containsValue("classic");
  }

  boolean endsAtSigterm() {
    return has(Trouble.SIGTERM) && consuming == Consuming.NONE;
  }

  boolean promisesOrder() {
    return switch (consuming) {
      case NONE -> queues == 1 && (partitions == 1 || keys != Keys.NONE);
      case ORDERED, BY_KEY -> true;
      case UNORDERED, BATCHES, PULL -> false;
    };
  }

  /**
   * Returns how long a call with this many messages takes. Usually a small batch takes as long as a
   * full one, so that it shows in the time.
   */
  int callMillis(int size) {
    return hasProportionalCalls ? handlerMillis * size / batchSize : handlerMillis;
  }

  boolean hasFailingKey(int number) {
    return has(Trouble.FAILING_KEY) && number % 10 == 0;
  }

  @Nullable String key(int number) {
    return hasFailingKey(number) ? "failing" : keys.of(number);
  }

  byte[] payload(int number) {
    return Payloads.of(number, bytes);
  }

  Usage usage(QueueNames names) {
    Usage usage =
        new Usage()
            .messages(bytes, this::key)
            .blockIfQueueFull(blocksIfQueueFull)
            .consuming(consuming, batchSize, batchWait);
    if (keepsFutures) {
      usage.keepFutures();
    }
    if (hasDeadLetters) {
      usage.deadLetters(names.deadLetters());
    }
    if (has(Trouble.HANDLER_OUTAGE) || (has(Trouble.OUTAGE_UNTIL_LAST_START) && restarts > 0)) {
      usage.backOffOn(ConnectException.class);
    }
    return usage;
  }
}
