package io.floatvalve.benchmarks.ways;

import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Messaging;
import io.floatvalve.benchmarks.Progress;
import io.floatvalve.benchmarks.Threads;
import io.floatvalve.benchmarks.broker.Address;
import io.floatvalve.benchmarks.broker.Broker;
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
import java.time.Duration;
import java.util.Deque;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** The clients of one run, in the contestant's JVM. Closing it closes them, the newest first. */
final class Trial implements AutoCloseable {
  static final Duration LIMIT = Duration.ofMinutes(2);

  final Task task;
  final String queue;
  final int messages;
  final int bytes;
  final Address address;
  private final Deque<AutoCloseable> resources = new ConcurrentLinkedDeque<>();
  private volatile @Nullable Progress counting;

  Trial(Task task) {
    this.task = task;
    queue = task.queue();
    messages = task.messages();
    bytes = task.bytes();
    address = task.address();
  }

  <T extends AutoCloseable> T closeLater(T resource) {
    resources.push(resource);
    return resource;
  }

  /** Starts to count, and leaves the first quarter of the messages out of the measurement. */
  Progress progress() {
    Progress progress = Progress.afterAQuarter(messages);
    counting = progress;
    return progress;
  }

  /** Returns how many messages {@link #progress} has counted. */
  int done() {
    Progress progress = counting;
    return progress == null ? 0 : progress.done();
  }

  Library plain() throws Exception {
    return plain(usage());
  }

  Library plain(Usage usage) throws Exception {
    Library plain = Library.plain(address, usage.blockIfQueueFull(true));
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

  @Override
  public void close() throws IOException {
    try {
      for (AutoCloseable each : resources) {
        each.close();
      }
    } catch (Exception e) {
      throw new IOException("The clients of " + queue + " could not be closed", e);
    }
  }
}
