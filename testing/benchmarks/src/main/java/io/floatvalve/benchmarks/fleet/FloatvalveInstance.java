package io.floatvalve.benchmarks.fleet;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.MessageConsumer;
import io.floatvalve.Messaging;
import io.floatvalve.benchmarks.broker.Address;
import io.floatvalve.benchmarks.broker.Broker;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** An instance that uses Floatvalve. */
final class FloatvalveInstance implements Instance {
  private final Messaging messaging;
  private final int prefetch;
  private @Nullable MessageConsumer consumer;

  FloatvalveInstance(Address address, int prefetch) {
    this.prefetch = prefetch;
    messaging = address.connect();
  }

  @Override
  public void start(String queue, int batch, Handler handler) {
    ConsumerBuilder<byte[]> builder =
        messaging
            .consumer(queue)
            .subscription(Broker.SUBSCRIPTION)
            .concurrency(FleetCase.HANDLERS)
            .retryDelays(FleetCase.RETRY_DELAY)
            .backOffOn(Refusal.class);
    if (prefetch > 0) {
      builder.prefetch(prefetch);
    }
    consumer =
        batch == 1
            ? builder.start(delivery -> handler.handle(List.of(delivery.value())))
            : builder.startBatch(
                batch,
                FleetCase.BATCH_WAIT,
                all -> handler.handle(all.stream().map(Delivery::value).toList()));
  }

  @Override
  public void pause() {
    Objects.requireNonNull(consumer).pause(Duration.ofSeconds(5));
  }

  @Override
  public void resume() {
    Objects.requireNonNull(consumer).resume();
  }

  @Override
  public void close() {
    messaging.close();
  }
}
