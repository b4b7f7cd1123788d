package io.floatvalve.demo;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** How long each message of a queue has waited for its handler, in any instance. */
record Waits(String queue, Map<String, Long> millisByMessage) {
  Waits(String queue) {
    this(queue, new ConcurrentHashMap<>());
  }

  void add(String message, long millis) {
    millisByMessage.putIfAbsent(message, millis);
  }

  /** Returns false if messages are still missing after a minute. */
  boolean awaitAll(int messages) throws InterruptedException {
    long end = System.nanoTime() + Duration.ofMinutes(1).toNanos();
    while (millisByMessage.size() < messages && System.nanoTime() - end < 0) {
      Thread.sleep(10);
    }
    return millisByMessage.size() == messages;
  }

  static void printHeading() {
    System.out.printf(
        "%n%-31s %8s %8s %8s %8s  %s%n",
        "WAIT FOR A HANDLER (ms)", "50 %", "90 %", "99 %", "MAX", "HANDLED");
  }

  void print(String name, int messages) {
    List<Long> sorted = millisByMessage.values().stream().sorted().toList();
    System.out.printf("%-31s", name);
    for (int percent : List.of(50, 90, 99, 100)) {
      System.out.printf(
          " %,8d", sorted.isEmpty() ? 0 : sorted.get((sorted.size() - 1) * percent / 100));
    }
    System.out.printf("  %,d of %,d%n", sorted.size(), messages);
  }
}
