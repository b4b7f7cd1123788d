package io.floatvalve.benchmarks.distance;

import static java.util.concurrent.TimeUnit.SECONDS;

import io.floatvalve.Messaging;
import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.library.Consuming;
import io.floatvalve.benchmarks.library.FloatvalveLibrary;
import io.floatvalve.benchmarks.library.Library;
import io.floatvalve.benchmarks.library.Payloads;
import io.floatvalve.benchmarks.library.Usage;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.IntSummaryStatistics;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.DoubleAdder;
import org.jspecify.annotations.Nullable;

/** One client that consumes a backlog of its own through a proxy. */
final class DistanceRun implements Closeable {
  private static final AtomicInteger QUEUES = new AtomicInteger();
  private static final int START_LIMIT_SECONDS = 60;

  /** Floatvalve's prefetch in each measured second. */
  final IntSummaryStatistics prefetch = new IntSummaryStatistics();

  /** The codes that Floatvalve has reported, also during the warm-up. */
  final Set<String> findings = new TreeSet<>();

  private final DistanceCase plan;
  private final int warmUpSeconds;
  private final int fromSecond;
  private final int untilSecond;
  private final String name = "distance-" + QUEUES.incrementAndGet();
  private final Broker.Queue queue;
  private final Broker.Detour detour;
  private final CompletableFuture<Long> firstCall = new CompletableFuture<>();
  private final DoubleAdder measuredCalls = new DoubleAdder();

  DistanceRun(DistanceCase plan, Source source, Broker broker, int warmUpSeconds, int seconds)
      throws Exception {
    this.plan = plan;
    this.warmUpSeconds = warmUpSeconds;
    fromSecond = plan.changes() ? 2 * warmUpSeconds : warmUpSeconds;
    untilSecond = fromSecond + seconds;
    queue = broker.createQueue(name, source.settings());
    detour = broker.openDetour().withRoundTrip(Duration.ofMillis(plan.firstRoundTripMillis()));
  }

  /** Publishes so much that the broker still has a backlog at the end. */
  void fill() throws Exception {
    for (int i = 1; i <= plan.highestRate() * (untilSecond + 2) + Library.WINDOW; i++) {
      queue.publish(null, Payloads.of(i, 100));
      if (i % Library.WINDOW == 0) {
        queue.awaitConfirms();
      }
    }
    queue.awaitConfirms();
  }

  void consumeWithPlainClient() throws Exception {
    try (Library library = Library.plain(detour.address(), usage().prefetch(Library.WINDOW))) {
      consume(library, null);
    }
  }

  void consumeWithFloatvalve() throws Exception {
    Messaging messaging = detour.address().connect();
    try (Library library = new FloatvalveLibrary(messaging, usage())) {
      consume(library, messaging);
    }
  }

  private Usage usage() {
    return new Usage()
        .consuming(Consuming.UNORDERED, 1, Duration.ofSeconds(1))
        .workers(plan.handlers(), Duration.ofSeconds(1));
  }

  private void consume(Library library, @Nullable Messaging messaging) throws Exception {
    library.startConsumer(name, numbers -> handle());
    firstCall.get(START_LIMIT_SECONDS, SECONDS);
    for (int second = 1; second <= untilSecond; second++) {
      TimeUnit.NANOSECONDS.sleep(nanosAt(second) - System.nanoTime());
      if (second == warmUpSeconds) {
        detour.withRoundTrip(Duration.ofMillis(plan.roundTripMillis()));
      }
      if (messaging != null) {
        observe(messaging, second);
      }
    }
  }

  private void observe(Messaging messaging, int second) {
    messaging.health().findings().forEach(each -> findings.add(each.code()));
    if (second > fromSecond) {
      messaging.metrics().stream()
          .filter(each -> each.name().equals("floatvalve.consumer.prefetch"))
          .forEach(each -> prefetch.accept((int) each.value()));
    }
  }

  /** Long calls end in waves, so a call at the edge of the measured time counts in part. */
  private void handle() throws InterruptedException {
    long start = System.nanoTime();
    firstCall.complete(start);
    Thread.sleep(plan.callMillis());
    long end = System.nanoTime();
    long measured = Math.min(end, nanosAt(untilSecond)) - Math.max(start, nanosAt(fromSecond));
    measuredCalls.add(Math.max(0, measured) / (double) (end - start));
  }

  private long nanosAt(int second) {
    return firstCall.join() + SECONDS.toNanos(second);
  }

  double messagesPerSecond() {
    return measuredCalls.sum() / (untilSecond - fromSecond);
  }

  @Override
  public void close() throws IOException {
    detour.close().run();
    queue.close();
  }
}
