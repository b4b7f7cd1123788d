package io.floatvalve.benchmarks.ways;

import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Messaging;
import io.floatvalve.benchmarks.Progress;
import io.floatvalve.benchmarks.Threads;
import io.floatvalve.benchmarks.broker.Address;
import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.broker.QueueSettings;
import io.floatvalve.benchmarks.broker.QueueSettings.Batching;
import io.floatvalve.benchmarks.library.FloatvalveLibrary;
import io.floatvalve.benchmarks.library.Library;
import io.floatvalve.benchmarks.library.Usage;
import io.floatvalve.micrometer.FloatvalveMetrics;
import io.floatvalve.opentelemetry.TracingInterceptor;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.opentelemetry.api.OpenTelemetry;
import io.opentelemetry.api.trace.propagation.W3CTraceContextPropagator;
import io.opentelemetry.context.propagation.ContextPropagators;
import io.opentelemetry.sdk.OpenTelemetrySdk;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Deque;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/** The queues and clients of one run. Closing the trial closes them, the newest first. */
final class Trial implements AutoCloseable {
  static final QueueSettings QUORUM = new QueueSettings(Map.of(), 1, Batching.IN_ORDER);
  static final QueueSettings CLASSIC =
      new QueueSettings(Map.of("x-queue-type", "classic"), 1, Batching.IN_ORDER);
  static final Duration LIMIT = Duration.ofMinutes(2);

  private static final int MAX_UNCONFIRMED = 100_000;
  private static final AtomicInteger RUNS = new AtomicInteger();

  final String queue = "ways-" + RUNS.incrementAndGet();
  final Broker broker;
  final int messages;
  final int bytes;
  final Address address;
  private final byte[] letters;
  private final Broker.@Nullable Detour detour;
  private final Deque<AutoCloseable> resources = new ConcurrentLinkedDeque<>();

  private Trial(Broker broker, Row.Load load, int messages) throws IOException {
    this.broker = broker;
    this.messages = messages;
    bytes = load.bytes();
    letters = new byte[bytes];
    SplittableRandom random = new SplittableRandom(bytes);
    for (int i = 0; i < bytes; i++) {
      letters[i] = (byte) random.nextInt('a', 'z' + 1);
    }
    Duration roundTrip = load.setting().roundTrip;
    detour = roundTrip.isZero() ? null : broker.openDetour().withRoundTrip(roundTrip);
    address = detour == null ? broker.address() : detour.address();
    if (detour != null) {
      resources.push(detour.close()::run);
    }
  }

  /** Uses another thread, because a plain client waits for ever if a message is missing. */
  static Progress run(Broker broker, Row.Load load, int messages, Way.Run run) throws Exception {
    try (Trial trial = new Trial(broker, load, messages)) {
      FutureTask<Progress> task = new FutureTask<>(() -> run.on(trial));
      new Thread(task, "benchmark").start();
      return task.get(LIMIT.plusSeconds(10).toSeconds(), TimeUnit.SECONDS);
    }
  }

  <T extends AutoCloseable> T closeLater(T resource) {
    resources.push(resource);
    return resource;
  }

  Broker.Queue createQueue(String name, QueueSettings settings) throws Exception {
    Broker.Queue created = closeLater(broker.createQueue(name, settings));
    resources.addLast(() -> broker.delete(name));
    return created;
  }

  /** Creates the queue with a backlog of numbered messages. */
  Broker.Queue fill() throws Exception {
    return fill(QUORUM, number -> null, this::payload);
  }

  /** Returns a number and random letters, because zeros would be too easy to compress. */
  byte[] payload(int number) {
    return ByteBuffer.wrap(letters.clone()).putInt(number).array();
  }

  void fillWithJson() throws Exception {
    Order order = Order.ofSize(bytes);
    byte[] json = Order.CODEC.encode(order).payload();
    fill(QUORUM, number -> null, number -> json);
  }

  Broker.Queue fill(QueueSettings settings, Usage.KeyFunction keys, IntFunction<byte[]> payloads)
      throws Exception {
    Broker.Queue backlog = createQueue(queue, settings);
    for (int number = 0; number < messages; number++) {
      backlog.publish(keys.keyOf(number), payloads.apply(number));
      if ((number + 1) % MAX_UNCONFIRMED == 0) {
        backlog.awaitConfirms();
      }
    }
    backlog.awaitConfirms();
    return backlog;
  }

  /**
   * Starts to count. The first quarter of the messages is a warm-up, unless they are so few that a
   * client could transfer most of them in that time.
   */
  Progress progress() {
    return messages > 2 * Library.WINDOW
        ? new Progress(messages, 0)
        : Progress.withoutWarmUp(messages);
  }

  Library plain() throws Exception {
    return plain(usage());
  }

  Library plain(Usage usage) throws Exception {
    Library plain = Library.plain(address, usage.blockIfQueueFull(true).withoutRelayBatches());
    return address.isPulsar() ? closeWithoutWaiting(plain) : closeLater(plain);
  }

  /** For Pulsar's client, which idles for two seconds when it closes. */
  <T extends AutoCloseable> T closeWithoutWaiting(T client) {
    resources.push(
        () ->
            Threads.start(client::close).completeOnTimeout(null, 20, TimeUnit.MILLISECONDS).join());
    return client;
  }

  Library floatvalve() {
    return new FloatvalveLibrary(connect(), usage());
  }

  private Usage usage() {
    return new Usage().messages(bytes, number -> null);
  }

  Messaging connect() {
    Messaging messaging = closeLater(address.connect());
    messaging.requireConnection(LIMIT);
    return messaging;
  }

  /** Connects with Micrometer's meters, and records a span for each message, but exports none. */
  Messaging connectObserved() {
    var tracing = new TracingInterceptor(telemetry());
    Messaging messaging =
        closeLater(
            address.isPulsar()
                ? PulsarMessaging.builder()
                    .serviceUrl(address.url())
                    .client(address::configure)
                    .interceptor(tracing)
                    .build()
                : RabbitMessaging.builder().uri(address.url()).interceptor(tracing).build());
    closeLater(new FloatvalveMetrics(messaging)).bindTo(new SimpleMeterRegistry());
    return messaging;
  }

  OpenTelemetry telemetry() {
    var propagators = ContextPropagators.create(W3CTraceContextPropagator.getInstance());
    return closeLater(OpenTelemetrySdk.builder().setPropagators(propagators).build());
  }

  <T> ConsumerBuilder<T> consumer(Messaging messaging, Codec<T> codec) {
    return messaging.consumer(queue, codec).subscription(Broker.SUBSCRIPTION);
  }

  static void requireCount(String what, long expected, long actual) {
    if (actual != expected) {
      throw new IllegalStateException(
          "Expected %d %s, but got %d".formatted(expected, what, actual));
    }
  }

  @Override
  public void close() throws IOException {
    if (detour != null) {
      detour.withRoundTrip(Duration.ZERO); // Closing takes many round trips.
    }
    try {
      for (AutoCloseable each : resources) {
        each.close();
      }
    } catch (Exception e) {
      throw new IOException("The clients of " + queue + " could not be closed", e);
    }
  }
}
