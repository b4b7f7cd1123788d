package io.floatvalve.benchmarks.library;

import io.floatvalve.benchmarks.Progress;
import io.floatvalve.benchmarks.broker.Address;
import java.io.Closeable;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntConsumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * A client library with its own connection, used as its documentation says. {@link #publish} and
 * {@link #consume} measure its top speed. The other methods act like a service with a {@link
 * Usage}, and know each message by its number. A library throws for what no benchmark does with it.
 */
public interface Library extends Closeable {
  interface Sender {
    /** The future says whether the message was confirmed. */
    CompletableFuture<Boolean> sendAsync(int number);

    /** Returns whether the message was confirmed. */
    default boolean send(int number) {
      return sendAsync(number).join();
    }

    /** Returns the messages that were not confirmed. */
    default Set<Integer> sendAll(List<Integer> numbers) {
      List<CompletableFuture<Boolean>> outcomes = numbers.stream().map(this::sendAsync).toList();
      return IntStream.range(0, numbers.size())
          .filter(i -> !outcomes.get(i).join())
          .mapToObj(numbers::get)
          .collect(Collectors.toSet());
    }
  }

  interface Requester {
    /** Sends a request, and waits for its reply. */
    void request(byte[] payload) throws Exception;
  }

  /** The code of the application. It throws to have the messages delivered again. */
  interface Handler {
    void handle(List<Integer> numbers) throws IOException, InterruptedException;
  }

  /** How long a service on a plain client waits for its calls or confirms when it closes. */
  int CLOSE_SECONDS = 20;

  /** The prefetch of a plain client at top speed. */
  int PREFETCH = 1_000;

  /** As many as Floatvalve has handlers by default. */
  int RELAY_CONSUMERS = Consuming.UNORDERED.handlers;

  /** Returns the client of the broker's makers. */
  static Library plain(Address address, Usage usage) throws Exception {
    return address.isPulsar() ? new PlainPulsar(address, usage) : new PlainRabbit(address, usage);
  }

  /** Publishes {@code progress.total()} messages, and waits for the confirms. */
  default void publish(String queue, byte[] payload, Progress progress) throws Exception {
    throw new UnsupportedOperationException();
  }

  /** Consumes {@code progress.total()} messages. */
  default void consume(String queue, Progress progress) throws Exception {
    throw new UnsupportedOperationException();
  }

  default Sender openSender(String queue) throws IOException {
    throw new UnsupportedOperationException();
  }

  /** Returns whether the library's documentation allows the callback of a future to block. */
  default boolean letsCallbacksBlock() {
    return false;
  }

  default void startConsumer(String queue, Handler handler) throws IOException {
    throw new UnsupportedOperationException();
  }

  /**
   * Starts the simplest consumer, whose handler runs on a thread of the library and never fails.
   */
  default void listen(String queue, IntConsumer handler) throws IOException {
    throw new UnsupportedOperationException();
  }

  /**
   * Starts to publish each message of one queue to another, and counts the confirms. Except in
   * Floatvalve, {@link #RELAY_CONSUMERS} consumers wait for each confirm before they acknowledge.
   */
  default void relay(String from, String to, Progress confirmed) throws Exception {
    throw new UnsupportedOperationException();
  }

  /** Like {@link #relay}, but one consumer never waits, and acknowledges as the confirms arrive. */
  default void relayPipelined(String from, String to, Progress confirmed) throws Exception {
    throw new UnsupportedOperationException();
  }

  /** Also starts to answer the requests. */
  default Requester openRequester(String queue) throws IOException {
    throw new UnsupportedOperationException();
  }

  /** Pauses or resumes the consumer that was started last. */
  default void setPaused(boolean paused) {
    throw new UnsupportedOperationException();
  }
}
