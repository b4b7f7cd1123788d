package io.floatvalve.benchmarks.library;

import java.time.Duration;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;

/** How a service uses its {@link Library}. What is null or 0 keeps the default of the library. */
public final class Usage {
  public interface KeyFunction {
    @Nullable String keyOf(int number);
  }

  private int bytes = 100;
  private KeyFunction keys = number -> null;
  private @Nullable Queue<Future<?>> keptFutures;
  @Nullable Boolean blocksIfQueueFull;
  Consuming consuming = Consuming.NONE;
  int batchSize = 1;
  Duration batchWait = Duration.ZERO;
  boolean batches = true;
  boolean relaysHeaders;
  boolean acknowledgesSooner;
  Duration relayDelay = Duration.ZERO;
  int workers;
  Duration retryDelay = Duration.ZERO;
  int prefetch; // of Floatvalve and amqp-client

  // Only Floatvalve uses these.
  @Nullable String deadLetters;
  @Nullable Class<? extends Exception> outage;

  public Usage messages(int bytes, KeyFunction keys) {
    this.bytes = bytes;
    this.keys = keys;
    return this;
  }

  public Usage blockIfQueueFull(boolean blocks) {
    blocksIfQueueFull = blocks;
    return this;
  }

  /** Lets a pipelined relay keep the headers of each message. */
  public Usage relayHeaders() {
    relaysHeaders = true;
    return this;
  }

  /** Switches off the batches of Pulsar's producer, at top speed and in a pipelined relay. */
  public Usage withoutBatches() {
    batches = false;
    return this;
  }

  /** Lets Pulsar delay the messages of a pipelined relay. */
  public Usage relayDelay(Duration delay) {
    relayDelay = delay;
    return this;
  }

  /** Pulsar's client sends its acknowledgements after as many entries as Floatvalve does. */
  public Usage acknowledgeSooner() {
    acknowledgesSooner = true;
    return this;
  }

  /** Keeps the future of each published message, as a job does that waits for all at its end. */
  public Usage keepFutures() {
    keptFutures = new ConcurrentLinkedQueue<>();
    return this;
  }

  public Usage consuming(Consuming consuming, int batchSize, Duration batchWait) {
    this.consuming = consuming;
    this.batchSize = batchSize;
    this.batchWait = batchWait;
    return this;
  }

  /** Sets how many calls run at once. In Spring and Pulsar's client, each receives for itself. */
  public Usage workers(int workers, Duration retryDelay) {
    this.workers = workers;
    this.retryDelay = retryDelay;
    return this;
  }

  public Usage prefetch(int messages) {
    prefetch = messages;
    return this;
  }

  public Usage deadLetters(String queue) {
    deadLetters = queue;
    return this;
  }

  public Usage backOffOn(Class<? extends Exception> exception) {
    outage = exception;
    return this;
  }

  /** Must get the library's own future, because one that is derived from it holds less. */
  <T> CompletableFuture<T> keepIfWanted(CompletableFuture<T> future) {
    if (keptFutures != null) {
      keptFutures.add(future);
    }
    return future;
  }

  boolean promisesOrder() {
    return consuming == Consuming.ORDERED || consuming == Consuming.BY_KEY;
  }

  @Nullable String key(int number) {
    return keys.keyOf(number);
  }

  byte[] payload(int number) {
    return Payloads.of(number, bytes);
  }
}
