package io.floatvalve.benchmarks.compare;

import java.io.Closeable;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** A client library, as a service uses it. Each message is known by its number. */
interface Library extends Closeable {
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

  interface Handler {
    void handle(List<Integer> numbers) throws IOException, InterruptedException;
  }

  /** How long a service on a plain client waits for its calls or confirms when it closes. */
  int CLOSE_SECONDS = 20;

  Sender openSender(String queue) throws IOException;

  void startConsumer(String queue, Handler handler) throws IOException;

  /** Starts a consumer with default settings on a queue that stays empty. */
  void startIdleConsumer(String queue) throws IOException;
}
