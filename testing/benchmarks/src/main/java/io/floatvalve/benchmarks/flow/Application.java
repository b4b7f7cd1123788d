package io.floatvalve.benchmarks.flow;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.Messaging;
import io.floatvalve.PullConsumer;
import io.floatvalve.RateLimit;
import io.floatvalve.benchmarks.broker.Address;
import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.rabbitmq.RabbitConsumerBuilder;
import io.floatvalve.testkit.Readings;
import io.floatvalve.testkit.SingleConsumer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.ToDoubleFunction;

/** One instance of the consuming application, with its own connection. */
final class Application implements AutoCloseable {
  private static final Duration BATCH_WAIT = Duration.ofMillis(200);
  private static final Duration POLL_WAIT = Duration.ofMillis(50);
  private static final Duration CLOSE_WAIT = Duration.ofSeconds(5);

  private final FlowCase flowCase;
  private final Workload workload;
  private final String queue;
  private final Messaging messaging;
  private final HandledMessages messages;
  private final List<CompletableFuture<Void>> pollers = new ArrayList<>();
  private final AtomicInteger inHandlers = new AtomicInteger(); // messages
  private volatile boolean closed;

  Application(FlowCase flowCase, Address address, String queue, HandledMessages messages) {
    this.flowCase = flowCase;
    this.workload = flowCase.workload();
    this.queue = queue;
    this.messaging = address.connect();
    this.messages = messages;
  }

  /** Starts the consumer of the case. A prefetch of 0 leaves the default. */
  void start(int prefetch) {
    ConsumerBuilder<byte[]> builder = builder(prefetch);
    if (workload.rate() > 0) {
      builder.rateLimit(RateLimit.messagesPerSecond(workload.rate()));
    }
    switch (flowCase.handler()) {
      case PLAIN, ORDERED, ORDERED_BY -> builder.start(delivery -> handle(List.of(delivery)));
      case BATCH, KEYED_BATCH -> builder.startBatch(workload.batch(), BATCH_WAIT, this::handle);
      case NON_BLOCKING -> builder.startNonBlocking(this::handleLater);
      case PULL -> startPolling(builder.pull());
    }
  }

  /** Starts a consumer that reads the remaining messages as fast as it can. */
  void startDraining() {
    builder(1_000).start(delivery -> handle(List.of(delivery)));
  }

  private ConsumerBuilder<byte[]> builder(int prefetch) {
    ConsumerBuilder<byte[]> builder =
        messaging
            .consumer(queue)
            .subscription(Broker.SUBSCRIPTION)
            .retryDelays(Duration.ofMillis(workload.retryMillis()));
    if (flowCase.source() == Source.STREAM) {
      ((RabbitConsumerBuilder<byte[]>) builder).streamOffset(messages.firstMissing());
    }
    if (prefetch > 0) {
      builder.prefetch(prefetch);
    }
    return switch (flowCase.handler()) {
      case PULL -> builder;
      case ORDERED -> SingleConsumer.assume(builder).ordered();
      case ORDERED_BY, KEYED_BATCH ->
          SingleConsumer.assume(builder).concurrency(workload.handlers()).orderedBy(Message::key);
      case PLAIN, BATCH, NON_BLOCKING -> builder.concurrency(workload.handlers());
    };
  }

  private void handle(List<Delivery<byte[]>> deliveries) throws InterruptedException {
    HandledMessages.Call call = begin(deliveries);
    Thread.sleep(call.millis());
    end(call, deliveries);
  }

  private CompletableFuture<Void> handleLater(Delivery<byte[]> delivery) {
    HandledMessages.Call call = begin(List.of(delivery));
    return CompletableFuture.runAsync(
        () -> end(call, List.of(delivery)),
        CompletableFuture.delayedExecutor(call.millis(), TimeUnit.MILLISECONDS, Runnable::run));
  }

  private HandledMessages.Call begin(List<Delivery<byte[]>> deliveries) {
    inHandlers.addAndGet(deliveries.size());
    return messages.begin(deliveries.stream().map(each -> Job.numberOf(each.value())).toList());
  }

  private void end(HandledMessages.Call call, List<Delivery<byte[]>> deliveries) {
    messages.end(call);
    inHandlers.addAndGet(-deliveries.size());
    for (Delivery<byte[]> each : deliveries) {
      if (!call.succeeding().contains(Job.numberOf(each.value()))) {
        each.retry();
      } else if (flowCase.handler() == Handler.PULL) {
        each.ack();
      }
    }
  }

  private void startPolling(PullConsumer<byte[]> consumer) {
    for (int i = 0; i < workload.handlers(); i++) {
      pollers.add(
          CompletableFuture.runAsync(
              () -> poll(consumer), task -> new Thread(task, "poller").start()));
    }
  }

  private void poll(PullConsumer<byte[]> consumer) {
    List<Delivery<byte[]>> collected = new ArrayList<>();
    try {
      while (!closed) {
        Delivery<byte[]> delivery = consumer.poll(POLL_WAIT);
        if (delivery != null) {
          collected.add(delivery);
        }
        if (collected.size() == workload.batch()) {
          handle(collected);
          collected.clear();
        }
      }
      handle(collected);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * Returns how many messages are in the process. Each metric omits some: those in the client
   * library, or those that have failed.
   */
  int held() {
    Map<String, Double> values = new HashMap<>();
    messaging.metrics().forEach(each -> values.put(each.name(), each.value()));
    ToDoubleFunction<String> gauge =
        name -> Objects.requireNonNull(values.get("floatvalve.consumer." + name), name);
    return (int)
        Math.max(
            gauge.applyAsDouble("unacknowledged"),
            gauge.applyAsDouble("waiting") + inHandlers.get());
  }

  List<String> findings() {
    return Readings.findings(messaging);
  }

  @Override
  public void close() {
    closed = true;
    try {
      pollers.forEach(CompletableFuture::join);
    } finally {
      messaging.close(CLOSE_WAIT);
    }
  }
}
