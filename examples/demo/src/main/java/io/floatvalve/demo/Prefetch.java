package io.floatvalve.demo;

import io.floatvalve.Publisher;
import java.nio.file.Path;
import java.util.List;

/**
 * Part 3: one of two {@link Instance}s turns slow. The same messages go to two queues at once, of
 * which one is consumed with the adaptive prefetch, and one with a fixed prefetch.
 */
final class Prefetch {
  private static final int PER_SECOND = 100;
  private static final int QUICK_MILLIS = 10;
  private static final int SLOW_MILLIS = 300;

  private final List<Publisher<String>> publishers;
  private final long start = System.currentTimeMillis();
  private int published;

  private Prefetch(List<Publisher<String>> publishers) {
    this.publishers = publishers;
  }

  /** Returns whether every message was handled. */
  static boolean show(DemoBroker broker, Path logs) throws Exception {
    System.out.printf(
        "Two instances with %d handlers each share %d messages per second. A call takes %d ms.%n",
        Instance.HANDLERS, PER_SECOND, QUICK_MILLIS);
    Waits adaptive = new Waits(broker.createQueue("adaptive"));
    Waits fixed = new Waits(broker.createQueue("fixed"));
    try (var healthy = new InstanceProcess(broker.uri(), adaptive, fixed, logs);
        var troubled = new InstanceProcess(broker.uri(), adaptive, fixed, logs);
        var toAdaptive = broker.publisherTo(adaptive.queue());
        var toFixed = broker.publisherTo(fixed.queue())) {
      healthy.setCallMillis(QUICK_MILLIS);
      troubled.setCallMillis(QUICK_MILLIS);
      int messages = new Prefetch(List.of(toAdaptive, toFixed)).slowDown(troubled);
      boolean complete = adaptive.awaitAll(messages) && fixed.awaitAll(messages);
      Waits.printHeading();
      adaptive.print("adaptive prefetch", messages);
      fixed.print("fixed at " + Instance.FIXED_PREFETCH + ", as in Spring AMQP", messages);
      return complete;
    }
  }

  /** Returns the number of messages that it has published to each queue meanwhile. */
  private int slowDown(InstanceProcess instance) throws Exception {
    publishUntil(4);
    String before = instance.setCallMillis(SLOW_MILLIS);
    printEvent("the instance with pid " + instance.pid() + " slows down to " + SLOW_MILLIS + " ms");
    publishUntil(12);
    String after = instance.setCallMillis(QUICK_MILLIS);
    printEvent("its prefetch has gone from " + before + " to " + after + "; now it recovers");
    publishUntil(14);
    return published;
  }

  @SuppressWarnings("FutureReturnValueIgnored") // a message that is not stored counts as missing
  private void publishUntil(int second) throws InterruptedException {
    for (; published < second * PER_SECOND; published++) {
      long due = start + 1000L * published / PER_SECOND;
      Thread.sleep(Math.max(0, due - System.currentTimeMillis()));
      publishers.forEach(publisher -> publisher.publishAsync(Long.toString(due)));
    }
  }

  private void printEvent(String text) {
    System.out.printf("  second %d: %s%n", published / PER_SECOND, text);
  }
}
