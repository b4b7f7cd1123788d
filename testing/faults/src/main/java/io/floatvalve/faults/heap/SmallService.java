package io.floatvalve.faults.heap;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.Messaging;
import io.floatvalve.Publisher;
import io.floatvalve.faults.broker.Broker;
import io.floatvalve.faults.ledger.Messages;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.SingleConsumer;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryPoolMXBean;
import java.lang.management.MemoryUsage;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * The process of {@link SmallHeapScenario}: a service with default settings. It reads a {@link
 * Phase} from each line of its input, prints what becomes of each message, and stops at the end of
 * its input.
 */
final class SmallService {
  static final int CONSUMERS = 10;
  static final int PUBLISHERS = 4;

  private static final int TICKS_PER_SECOND = 10;
  private static final int BYTES_PER_SECOND_IN_OUTAGE = 2_000_000;

  enum Phase {
    NO_DATABASE,
    NO_BROKER,
    HEALTHY
  }

  private final AtomicInteger numbers = new AtomicInteger(1_000_000); // above those of the backlog
  private final AtomicInteger callsWithoutBroker = new AtomicInteger();
  private final int size;
  private volatile Phase phase = Phase.NO_DATABASE;

  private SmallService(int size) {
    this.size = size;
  }

  /**
   * Takes the address of the broker, the prefix of the queues, the size of a message, and the
   * number of consumers that are not ordered.
   */
  public static void main(String[] args) throws Exception {
    try (Messaging messaging =
        args[0].startsWith("amqp")
            ? RabbitMessaging.create(args[0])
            : PulsarMessaging.create(args[0])) {
      new SmallService(Integer.parseInt(args[2]))
          .run(messaging, args[1], Integer.parseInt(args[3]));
    }
  }

  static Message message(int number, int size) {
    return Message.builder(ByteBuffer.allocate(size).putInt(number).array())
        .key("key " + number % 100)
        .build();
  }

  private void run(Messaging messaging, String name, int unordered)
      throws IOException, InterruptedException {
    ScheduledExecutorService timer = Executors.newScheduledThreadPool(PUBLISHERS + 1);
    try {
      messaging.pause(Duration.ZERO);
      for (int i = 0; i < CONSUMERS; i++) {
        var builder = messaging.consumer(name + "-in-" + i).subscription(Broker.SUBSCRIPTION);
        start(i, i < unordered ? builder : SingleConsumer.assume(builder).orderedBy(Message::key));
      }
      for (int i = 0; i < PUBLISHERS; i++) {
        Publisher<byte[]> publisher = messaging.publisher(name + "-out-" + i).open();
        var unused =
            timer.scheduleWithFixedDelay(
                () -> publish(publisher), 0, 1_000 / TICKS_PER_SECOND, TimeUnit.MILLISECONDS);
      }
      measure("at the start");
      var unused =
          timer.scheduleWithFixedDelay(() -> measure("in " + phase), 3, 3, TimeUnit.SECONDS);
      messaging.resume();
      var input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
      for (String line; (line = input.readLine()) != null; ) {
        phase = Phase.valueOf(line);
      }
    } finally {
      timer.shutdown();
      timer.awaitTermination(1, TimeUnit.MINUTES);
    }
  }

  private void start(int index, ConsumerBuilder<byte[]> builder) {
    switch (index) {
      case 3 -> builder.startBatch(100, Duration.ofMillis(100), all -> all.forEach(this::store));
      case 4 ->
          builder.startNonBlocking(
              each -> CompletableFuture.completedFuture(each).thenAccept(this::store));
      default -> builder.start(this::store);
    }
  }

  private void store(Delivery<byte[]> delivery) {
    if (phase == Phase.NO_DATABASE) {
      throw new IllegalStateException("the database is down");
    }
    if (phase == Phase.NO_BROKER) { // These cannot be acknowledged, so they explain duplicates.
      System.out.println("figure:" + callsWithoutBroker.incrementAndGet() + ":handled in " + phase);
    }
    System.out.println("handled:" + Messages.number(delivery.value()));
  }

  /** The rate is high only in the outage, so that the broker need not store gigabytes. */
  private void publish(Publisher<byte[]> publisher) {
    int bytes = 0;
    do {
      int number = numbers.getAndIncrement();
      System.out.println("published:" + number);
      var unused =
          publisher
              .publishAsync(message(number, size))
              .thenAccept(end -> System.out.println("outcome:" + number + ":" + end.kind()));
      bytes += size;
    } while (phase == Phase.NO_BROKER && bytes < BYTES_PER_SECOND_IN_OUTAGE / TICKS_PER_SECOND);
  }

  private static void measure(String when) {
    System.gc();
    long live =
        ManagementFactory.getMemoryPoolMXBeans().stream()
            .map(MemoryPoolMXBean::getCollectionUsage)
            .filter(Objects::nonNull)
            .mapToLong(MemoryUsage::getUsed)
            .sum();
    int threads = ManagementFactory.getThreadMXBean().getPeakThreadCount();
    ManagementFactory.getThreadMXBean().resetPeakThreadCount();
    System.out.println("figure:" + (live >> 20) + ":MiB of live heap " + when);
    System.out.println("figure:" + threads + ":threads " + when);
  }
}
