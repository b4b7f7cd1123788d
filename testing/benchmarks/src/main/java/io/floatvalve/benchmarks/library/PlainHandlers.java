package io.floatvalve.benchmarks.library;

import java.io.IOException;
import java.net.ConnectException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * The threads that call the handler of a service on a plain client. To keep the order of a key, the
 * same thread handles all of its messages. A thread repeats a failed call itself if the order
 * matters or the database is down. Otherwise, the message goes back to the broker.
 */
final class PlainHandlers {

  /** It keeps its payload until it is settled, as in a real service. */
  private record Received(
      Library.Handler handler, int number, ByteBuffer payload, Consumer<Boolean> settle) {}

  private final Usage usage;
  private final List<BlockingQueue<Received>> queues;
  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final CountDownLatch open = new CountDownLatch(1);

  PlainHandlers(Usage usage, int count) {
    this.usage = usage;
    queues =
        Stream.<BlockingQueue<Received>>generate(LinkedBlockingQueue::new)
            .limit(usage.consuming == Consuming.BY_KEY ? usage.consuming.handlers : 1)
            .toList();
    for (int i = 0; i < count; i++) {
      BlockingQueue<Received> queue = queues.get(i % queues.size());
      threads.execute(() -> work(queue));
    }
  }

  /**
   * Returns the prefetch of the usage, else the default of spring-rabbit or what fills all batches.
   */
  int prefetch() {
    return usage.prefetch > 0
        ? usage.prefetch
        : Math.max(250, usage.consuming.handlers * usage.batchSize);
  }

  /** {@code settle} is told whether the call has succeeded. */
  void submit(Library.Handler handler, byte[] payload, Consumer<Boolean> settle) {
    int number = Payloads.numberOf(payload);
    // The keys of one partition have the same remainder, so their hash is spread first.
    int hash = (Objects.hashCode(usage.key(number)) * 0x9E3779B9) >>> 16;
    queues
        .get(Math.floorMod(hash, queues.size()))
        .add(new Received(handler, number, ByteBuffer.wrap(payload), settle));
  }

  private void work(BlockingQueue<Received> queue) {
    try {
      while (isOpen()) {
        List<Received> batch = nextBatch(queue);
        if (!batch.isEmpty() && isOpen()) {
          handle(batch);
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** One thread collects at a time, or each would get a part of the same batch. */
  private List<Received> nextBatch(BlockingQueue<Received> queue) throws InterruptedException {
    synchronized (queue) {
      return Batches.collect(
          usage, wait -> queue.poll(wait.toNanos(), TimeUnit.NANOSECONDS), this::isOpen);
    }
  }

  private void handle(List<Received> batch) throws InterruptedException {
    List<Integer> numbers = batch.stream().map(each -> each.number).toList();
    do {
      try {
        batch.get(0).handler.handle(numbers);
        batch.forEach(each -> each.settle.accept(true));
        return;
      } catch (IOException e) {
        if (!usage.promisesOrder() && !(e instanceof ConnectException)) {
          batch.forEach(each -> each.settle.accept(false));
          return;
        }
      }
    } while (!open.await(1, TimeUnit.SECONDS));
  }

  private boolean isOpen() {
    return open.getCount() > 0;
  }

  /** Waits for the running calls. */
  void close() {
    open.countDown();
    threads.shutdown();
    try {
      boolean unused = threads.awaitTermination(Library.CLOSE_SECONDS, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
