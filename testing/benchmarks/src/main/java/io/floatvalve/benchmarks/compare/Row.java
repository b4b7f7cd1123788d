package io.floatvalve.benchmarks.compare;

import io.floatvalve.benchmarks.broker.Broker;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Map;
import java.util.function.IntUnaryOperator;
import org.jspecify.annotations.Nullable;

/** One service in one situation. {@link Rows} sets its fields, and nothing changes them later. */
final class Row {
  enum Publishing {
    /** A plain client fills the queue before the service starts. */
    BACKLOG,
    ASYNC,
    BLOCKING,
    LIST
  }

  enum Consuming {
    NONE,
    UNORDERED,
    ORDERED,
    BY_KEY,
    BATCHES,
    PULL
  }

  enum Trouble {
    NONE,
    LATE_CONFIRMS,
    BROKER_OUTAGE,
    HANDLER_OUTAGE,
    FAILING_KEY,
    /** Every tenth message fails once. */
    RETRIES,
    /** The service closes and starts again when it has handled half of the messages. */
    RESTART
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
  Trouble trouble = Trouble.NONE;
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

  Row trouble(Trouble what) {
    trouble = what;
    return this;
  }

  /** Without this, a queue is the quorum queue that {@code declare} creates. */
  Row classic() {
    queueArguments = Map.of("x-queue-type", "classic");
    return this;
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

  Row smallHeap() {
    heapMegabytes = 128;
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

  boolean hasPlainEquivalent() {
    return (consuming == Consuming.NONE || consuming == Consuming.UNORDERED)
        && trouble != Trouble.HANDLER_OUTAGE;
  }

  boolean promisesOrder() {
    return switch (consuming) {
      case NONE -> queues == 1 && (partitions == 1 || keys != Keys.NONE);
      case ORDERED, BY_KEY -> true;
      case UNORDERED, BATCHES, PULL -> false;
    };
  }

  boolean hasFailingKey(int number) {
    return trouble == Trouble.FAILING_KEY && number % 10 == 0;
  }

  @Nullable String key(int number) {
    return hasFailingKey(number) ? "failing" : keys.of(number);
  }

  byte[] payload(int number) {
    return ByteBuffer.allocate(bytes).putInt(number).array();
  }

  static int numberOf(byte[] payload) {
    return ByteBuffer.wrap(payload).getInt();
  }
}
