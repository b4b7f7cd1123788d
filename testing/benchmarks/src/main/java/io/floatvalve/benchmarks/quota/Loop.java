package io.floatvalve.benchmarks.quota;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.Health;
import io.floatvalve.Messaging;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.Publisher;
import io.floatvalve.benchmarks.broker.Address;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.Supplier;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;

/** Publishes as fast as its library allows, on a connection of its own. */
final class Loop {
  static final String READY = "ready";
  static final String THROTTLED = "publishing-throttled";

  private final Function<byte[], CompletableFuture<Kind>> publish;
  private final Supplier<List<Health.Finding>> health;
  private final AtomicLong open = new AtomicLong(1); // the loop itself counts too
  private final AtomicLong confirmedInTime = new AtomicLong();
  private final AtomicLong confirmed = new AtomicLong();
  private final AtomicLong unknown = new AtomicLong();
  private final AtomicLong notSent = new AtomicLong();
  private final Set<String> findings = new TreeSet<>();
  private long findingMillis = Counts.NEVER;
  private long startNanos;

  private Loop(
      Function<byte[], CompletableFuture<Kind>> publish, Supplier<List<Health.Finding>> health) {
    this.publish = publish;
    this.health = health;
  }

  private static Loop ofFloatvalve(String url, String destination) {
    Messaging messaging = new Address(url, null).connect();
    Publisher<byte[]> publisher = messaging.publisher(destination).open();
    return new Loop(
        payload -> publisher.publishAsync(payload).thenApply(PublishOutcome::kind),
        () -> messaging.health().findings());
  }

  /** After a send timeout, the broker may have stored the message or not. */
  private static Loop ofPulsarsClient(String url, String topic) throws PulsarClientException {
    Producer<byte[]> producer =
        PulsarClient.builder()
            .serviceUrl(url)
            .ioThreads(1)
            .build()
            .newProducer()
            .topic(topic)
            .maxPendingMessages(1_000)
            .blockIfQueueFull(true)
            .create();
    return new Loop(
        payload ->
            producer
                .sendAsync(payload)
                .handle((id, failure) -> failure == null ? Kind.CONFIRMED : Kind.UNKNOWN),
        List::of);
  }

  private void start(int size, long delayMillis, long seconds) {
    startNanos = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(delayMillis);
    long endNanos = startNanos + TimeUnit.SECONDS.toNanos(seconds);
    CompletableFuture.delayedExecutor(
            delayMillis, TimeUnit.MILLISECONDS, task -> new Thread(task).start())
        .execute(() -> run(size, endNanos));
  }

  private void run(int size, long endNanos) {
    long process = ProcessHandle.current().pid() << Integer.SIZE;
    for (long number = process; System.nanoTime() - endNanos < 0; number++) {
      open.incrementAndGet();
      var unused =
          publish
              .apply(ByteBuffer.allocate(size).putLong(number).array())
              .thenAccept(kind -> count(kind, endNanos));
    }
    open.decrementAndGet();
  }

  private void count(Kind kind, long endNanos) {
    (kind == Kind.CONFIRMED ? confirmed : kind == Kind.UNKNOWN ? unknown : notSent)
        .incrementAndGet();
    if (kind == Kind.CONFIRMED && System.nanoTime() - endNanos < 0) {
      confirmedInTime.incrementAndGet();
    }
    open.decrementAndGet();
  }

  private void readHealth() {
    health.get().forEach(each -> findings.add(each.code()));
    if (findings.contains(THROTTLED) && findingMillis == Counts.NEVER) {
      findingMillis = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos);
    }
  }

  private Counts counts() {
    return new Counts(
        confirmedInTime.get(),
        confirmed.get(),
        unknown.get(),
        notSent.get(),
        findingMillis,
        findings);
  }

  /**
   * Runs loops side by side when a line arrives, and prints the {@link Counts} of each. The
   * arguments are the library, the seconds, and for each loop a URL, a destination, a size and a
   * delay in milliseconds.
   */
  public static void main(String[] args) throws Exception {
    List<Loop> loops = new ArrayList<>();
    for (int i = 2; i < args.length; i += 4) {
      boolean own = args[0].equals(QuotaCommand.FLOATVALVE);
      loops.add(own ? ofFloatvalve(args[i], args[i + 1]) : ofPulsarsClient(args[i], args[i + 1]));
    }
    System.out.println(READY);
    if (new BufferedReader(new InputStreamReader(System.in, UTF_8)).readLine() != null) {
      for (int i = 0; i < loops.size(); i++) {
        int size = Integer.parseInt(args[4 + 4 * i]);
        loops.get(i).start(size, Long.parseLong(args[5 + 4 * i]), Long.parseLong(args[1]));
      }
      while (loops.stream().anyMatch(each -> each.open.get() > 0)) {
        Thread.sleep(250);
        loops.forEach(Loop::readHealth);
      }
      loops.forEach(each -> System.out.println(each.counts().toLine()));
    }
    System.exit(0);
  }
}
