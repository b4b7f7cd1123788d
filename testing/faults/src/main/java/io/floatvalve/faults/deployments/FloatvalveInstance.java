package io.floatvalve.faults.deployments;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Messaging;
import io.floatvalve.PullConsumer;
import io.floatvalve.faults.broker.Broker;
import io.floatvalve.faults.ledger.Messages;
import io.floatvalve.faults.run.KeyOrder;
import io.floatvalve.testkit.SingleConsumer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

/** An instance whose consumer has Floatvalve's defaults, except for a short retry delay. */
final class FloatvalveInstance implements Instance {
  private interface Step {
    void run() throws InterruptedException;
  }

  private final Work work;
  private final int number;
  private final Messaging messaging;
  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final List<Future<?>> loops = new ArrayList<>();
  private final CountDownLatch stopped = new CountDownLatch(1);

  FloatvalveInstance(Deployment deployment, Source source, Work work, int number) {
    this.work = work;
    this.number = number;
    messaging = source.connect();
    try {
      start(deployment, builder(deployment, source));
    } catch (RuntimeException e) {
      messaging.close();
      throw e;
    }
    if (deployment.readsHealth()) {
      repeat(500, messaging::health);
    }
  }

  private ConsumerBuilder<byte[]> builder(Deployment deployment, Source source) {
    ConsumerBuilder<byte[]> builder =
        messaging
            .consumer(source.name())
            .subscription(Broker.SUBSCRIPTION)
            .retryDelays(Deployment.RETRY_DELAY);
    return switch (deployment.order()) {
      case NONE -> builder.concurrency(16); // a queue with a single active consumer needs it
      case ALL -> SingleConsumer.assume(builder).ordered();
      case BY_KEY ->
          KeyOrder.by(builder, message -> deployment.keyOf(Messages.number(message.payload())));
    };
  }

  private void start(Deployment deployment, ConsumerBuilder<byte[]> builder) {
    switch (deployment.style()) {
      case HANDLER -> builder.start(delivery -> handle(List.of(delivery)));
      case BATCH -> builder.startBatch(20, Duration.ofMillis(50), this::handle);
      case NON_BLOCKING ->
          builder.startNonBlocking(
              delivery -> CompletableFuture.runAsync(() -> handle(List.of(delivery)), threads));
      case PULL -> {
        PullConsumer<byte[]> consumer = builder.pull();
        repeat(0, () -> poll(consumer));
      }
    }
  }

  private void repeat(int pauseMillis, Step step) {
    loops.add(
        threads.submit(
            () -> {
              do {
                step.run();
              } while (!stopped.await(pauseMillis, TimeUnit.MILLISECONDS));
              return true;
            }));
  }

  private void poll(PullConsumer<byte[]> consumer) throws InterruptedException {
    Delivery<byte[]> delivery = consumer.poll(Duration.ofMillis(100));
    if (delivery == null) {
      return;
    }
    if (call(List.of(delivery))) {
      delivery.ack();
    } else {
      delivery.retry();
    }
  }

  private void handle(List<Delivery<byte[]>> deliveries) {
    if (!call(deliveries)) {
      throw new IllegalStateException("the database is down");
    }
  }

  private boolean call(List<Delivery<byte[]>> deliveries) {
    return work.call(
        number,
        deliveries.stream()
            .map(each -> new Work.Item(each.value(), each.message().headers()))
            .toList());
  }

  @Override
  public void stop() throws Exception {
    stopped.countDown();
    try (messaging) {
      for (Future<?> loop : loops) {
        loop.get(1, TimeUnit.MINUTES);
      }
    } finally {
      threads.shutdown();
    }
  }
}
