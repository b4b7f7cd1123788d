package io.floatvalve.demo;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.Latency;
import io.floatvalve.Latency.Stage;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.PublishOutcome.Returned;
import io.floatvalve.PublishOutcome.Unconfirmed;
import io.floatvalve.Publisher;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.HdrHistogram.ConcurrentHistogram;
import org.HdrHistogram.Histogram;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * Publishes and consumes the lines of a text file while faults happen. Prints the outcomes and the
 * latencies.
 */
final class Demo {
  private static final int LINES = 2_500;
  private static final long INTERVAL_NANOS = 1_000_000;
  private static final Duration PATIENCE = Duration.ofSeconds(30);

  // The index of the line at which each fault happens.
  private static final int WRONG_ROUTING_KEY = 499;
  private static final int CONFIRMS_WITHHELD = 979;
  private static final int CONNECTION_CUT = 999;
  private static final int CONSUMER_PAUSES = 1_499;
  private static final int FAULTS_END = 2_000;

  /** The demo pauses the consumer until the full queue has refused this many messages. */
  private static final int MAX_NACKED = 50;

  private final DemoBroker broker;
  private final List<String> lines;
  private final Map<String, Long> publishTimes = new ConcurrentHashMap<>();
  private final Map<String, Integer> received = new ConcurrentHashMap<>();
  private final Histogram timeToHandler = new ConcurrentHistogram(3);
  private final Map<Kind, Integer> outcomes = new EnumMap<>(Kind.class);
  private final AtomicInteger nacked = new AtomicInteger();
  private boolean paused;
  private @Nullable Latency afterFaults;

  private Demo(DemoBroker broker, List<String> lines) {
    this.broker = broker;
    this.lines = lines;
  }

  /** Runs the demo and ends this process: with code 1 if a line is missing or an error occurs. */
  static void run(Callable<DemoBroker> start) {
    boolean complete = false;
    try {
      Path file = Path.of("target/launcher/orders.txt");
      Files.write(file, IntStream.rangeClosed(1, LINES).mapToObj(Demo::line).toList());
      try (DemoBroker broker = start.call()) {
        System.out.println("Broker: " + broker.description());
        System.out.printf("Publishing the %,d lines of %s, 1,000 per second%n", LINES, file);
        complete = new Demo(broker, Files.readAllLines(file)).run();
      }
    } catch (Exception e) {
      LoggerFactory.getLogger(Demo.class).error("The demo failed", e);
      String reason = String.valueOf(e.getMessage()).lines().findFirst().orElse("");
      System.err.println("The demo failed: " + reason);
      System.err.println("The log has details: target/launcher/log");
    }
    System.exit(complete ? 0 : 1);
  }

  private static String line(int number) {
    return "order " + number + ": " + number % 7 + " pencils";
  }

  private boolean run() throws Exception {
    try (MessageConsumer consumer =
            broker.startConsumer(delivery -> recordReceived(delivery.value()));
        Publisher<String> publisher = broker.openPublisher()) {
      List<CompletableFuture<PublishOutcome>> futures = new ArrayList<>();
      long start = System.nanoTime();
      for (int i = 0; i < lines.size(); i++) {
        causeFaults(i, consumer);
        if (i == FAULTS_END) {
          afterFaults = publisher.latency();
        }
        futures.add(publishLine(i, start + i * INTERVAL_NANOS, publisher));
      }
      consumer.resume();
      futures.forEach(future -> handleOutcome(future.join(), publisher));
      awaitAllReceived();
      printOutcomes();
      printLatencies(publisher.latency());
      return received.size() == LINES;
    }
  }

  private void recordReceived(String line) {
    Long publishTime = publishTimes.get(line);
    if (received.merge(line, 1, Integer::sum) == 1 && publishTime != null) {
      timeToHandler.recordValue(System.nanoTime() - publishTime);
    }
  }

  private void causeFaults(int index, MessageConsumer consumer) {
    if (index == CONFIRMS_WITHHELD) {
      broker.withholdConfirms();
    } else if (index == CONNECTION_CUT) {
      printEvent(index, "the connection of the publisher is cut");
      broker.cutConnection();
    } else if (index == CONSUMER_PAUSES && broker.refusesMessages()) {
      printEvent(index, "the consumer pauses, so that the queue becomes full");
      paused = consumer.pause(Duration.ofSeconds(5));
    } else if (paused && nacked.get() >= MAX_NACKED) {
      printEvent(index, "the consumer resumes");
      consumer.resume();
      paused = false;
    }
  }

  private CompletableFuture<PublishOutcome> publishLine(
      int index, long time, Publisher<String> publisher) {
    LockSupport.parkNanos(time - System.nanoTime());
    String line = lines.get(index);
    if (index >= FAULTS_END) {
      publishTimes.put(line, time);
    }
    Message.Builder message = Message.builder(line.getBytes(UTF_8));
    if (index == WRONG_ROUTING_KEY && broker.refusesMessages()) {
      printEvent(index, "is published with a wrong routing key");
      message.routingKey("wrong");
    }
    return publisher
        .publishAsync(message.build(), time)
        .thenApply(
            outcome -> {
              nacked.addAndGet(outcome.kind() == Kind.NACKED ? 1 : 0);
              return outcome;
            });
  }

  private static void printEvent(int index, String text) {
    System.out.printf("  line %,d: %s%n", index + 1, text);
  }

  /** Counts the outcome, and publishes the message again if it was not confirmed. */
  private void handleOutcome(PublishOutcome outcome, Publisher<String> publisher) {
    outcomes.merge(outcome.kind(), 1, Integer::sum);
    if (outcome instanceof Unconfirmed failed) {
      Message message = failed.message();
      boolean wrongKey = failed instanceof Returned;
      publishAgain(wrongKey ? Message.of(message.payload()) : message, publisher);
    }
  }

  /** The queue can still be full, until the consumer has caught up. */
  private static void publishAgain(Message message, Publisher<String> publisher) {
    long end = System.nanoTime() + PATIENCE.toNanos();
    while (publisher.publishAsync(message).join() instanceof Unconfirmed failed) {
      if (System.nanoTime() - end > 0) {
        throw new IllegalStateException("The broker does not accept a line: " + failed);
      }
      LockSupport.parkNanos(Duration.ofMillis(20).toNanos());
    }
  }

  private void awaitAllReceived() throws InterruptedException {
    long end = System.nanoTime() + PATIENCE.toNanos();
    while (received.size() < LINES && System.nanoTime() < end) {
      Thread.sleep(10);
    }
  }

  private void printOutcomes() {
    System.out.printf("%n%-11s %8s  %s%n", "OUTCOME", "MESSAGES", "MEANING");
    outcomes.forEach(
        (kind, count) -> System.out.printf("%-11s %,8d  %s%n", name(kind), count, meaning(kind)));
    long twice = received.values().stream().filter(times -> times > 1).count();
    System.out.println();
    if (outcomes.size() > 1) {
      System.out.println("Messages that were not confirmed were published again.");
    }
    System.out.printf("Received: %,d of %,d lines", received.size(), LINES);
    System.out.printf(", %,d of them twice, as their confirms were lost.%n", twice);
  }

  private static String name(Kind kind) {
    return switch (kind) {
      case CONFIRMED -> "Confirmed";
      case RETURNED -> "Returned";
      case NACKED -> "Nacked";
      case UNKNOWN -> "Unknown";
      case NOT_SENT -> "NotSent";
    };
  }

  private static String meaning(Kind kind) {
    return switch (kind) {
      case CONFIRMED -> "The broker has stored it.";
      case RETURNED -> "No queue is bound to its routing key.";
      case NACKED -> "The queue was full and refused it.";
      case UNKNOWN -> "The connection was lost before the confirm; it may be stored or not.";
      case NOT_SENT -> "It did not leave this process.";
    };
  }

  private void printLatencies(Latency publisher) {
    System.out.printf("%n%-40s %8s %8s %8s%n", "LATENCY (ms)", "50 %", "99 %", "MAX");
    printLatency("until confirmed, all lines", publisher.histogram(Stage.PUBLISH));
    Latency withoutFaults = afterFaults == null ? publisher : publisher.since(afterFaults);
    printLatency("until confirmed, after the faults", withoutFaults.histogram(Stage.PUBLISH));
    printLatency("until handled, after the faults", timeToHandler);
  }

  private static void printLatency(String name, Histogram nanos) {
    System.out.printf(
        "%-40s %8.1f %8.1f %8.1f%n",
        name,
        nanos.getValueAtPercentile(50) / 1e6,
        nanos.getValueAtPercentile(99) / 1e6,
        nanos.getMaxValue() / 1e6);
  }
}
