package io.floatvalve.rabbitmq;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.Outages;
import java.sql.SQLTransientConnectionException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * A service for {@link CrashTest} that prints the numbers that it has handled, and never closes its
 * consumer. The arguments are the address, the queue, the deadly number, and options.
 */
record CrashingService(int deadly, List<String> options) {
  static final int CRASHED = 3; // the exit code of -XX:+ExitOnOutOfMemoryError
  static final int KEYS = 10;

  public static void main(String[] arguments) throws Exception {
    var unused =
        ProcessHandle.current().parent().orElseThrow().onExit().thenRun(() -> System.exit(0));
    String queue = arguments[1];
    new CrashingService(Integer.parseInt(arguments[2]), List.of(arguments[3].split(" ")))
        .consume(RabbitMessaging.create(arguments[0]).consumer(queue).deadLetter(queue + ".dead"));
  }

  private void consume(RabbitConsumerBuilder<byte[]> builder) throws InterruptedException {
    if (options.contains("ordered")) {
      builder.assumeSingleConsumer().orderedBy(message -> "key " + number(message) % KEYS);
    }
    if (options.contains("fixed")) {
      builder.prefetch(options.contains("large") ? 5_000 : 100);
    }
    if (options.contains("batch")) {
      builder.startBatch(50, Duration.ofMillis(50), batch -> batch.forEach(this::handle));
    } else if (options.contains("non-blocking")) {
      builder.startNonBlocking(each -> CompletableFuture.runAsync(() -> handle(each)));
    } else if (options.contains("pull")) {
      var consumer = builder.pull();
      Delivery<byte[]> next;
      while ((next = consumer.poll(Duration.ofMinutes(5))) != null) {
        handle(next);
        next.ack();
      }
    } else if (options.contains("outage")) {
      builder
          .backOffOn(Outages.database())
          .maxOutage(Duration.ofHours(1))
          .start(this::failToConnect);
    } else {
      builder.start(this::handle);
    }
  }

  private void failToConnect(Delivery<byte[]> delivery) throws Exception {
    System.out.println(number(delivery.message()));
    Thread.sleep(options.contains("hanging") ? 30_000 : 0);
    throw new SQLTransientConnectionException("the database is down", "08001");
  }

  private void handle(Delivery<byte[]> delivery) {
    int number = number(delivery.message());
    if (number == deadly) {
      if (options.contains("on-retry") && delivery.attempt() == 1) {
        throw new IllegalStateException("the first attempt fails");
      }
      if (options.contains("late")) {
        new CompletableFuture<>().completeOnTimeout(true, 11, TimeUnit.SECONDS).join();
      }
      crash();
    }
    if (options.contains("slow") && Math.abs(number - deadly) < 8) {
      LockSupport.parkNanos(500_000_000);
    }
    System.out.println(number);
  }

  private void crash() {
    List<byte[]> heap = new ArrayList<>();
    while (options.contains("heap") && heap.size() < Integer.MAX_VALUE) {
      heap.add(new byte[1 << 20]);
    }
    Runtime.getRuntime().halt(CRASHED);
  }

  private static int number(Message message) {
    return Integer.parseInt(new String(message.payload(), UTF_8));
  }
}
