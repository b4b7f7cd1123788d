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

    default boolean succeeds(byte[] payload) {
      try {
        handle(List.of(Row.numberOf(payload)));
        return true;
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        return false;
      } catch (IOException e) {
        return false;
      }
    }
  }

  /** The plain clients run as many handlers at once as Floatvalve does by default. */
  int HANDLERS = 16;

  Sender openSender(String queue) throws IOException;

  void startConsumer(String queue, Handler handler) throws IOException;
}
