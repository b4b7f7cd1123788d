package io.floatvalve.internal.consume;

import io.floatvalve.Delivery;
import io.floatvalve.PullConsumer;
import io.floatvalve.internal.base.Bounds;
import io.floatvalve.internal.consume.handle.PullQueue;
import io.floatvalve.internal.consume.state.InboundDelivery;
import java.time.Duration;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The {@link PullConsumer} that the application gets from {@code pull()}. Its {@code poll} takes a
 * message from the {@link PullQueue}, and decodes it on the calling thread. A message that cannot
 * be decoded is retried or dead-lettered, and {@code poll} continues with the next one.
 */
final class RunningPullConsumer<T> extends RunningConsumer implements PullConsumer<T> {
  private final PullQueue queue;
  private final Function<InboundDelivery, @Nullable Delivery<T>> decoder;

  RunningPullConsumer(
      ConsumerEngine engine,
      PullQueue queue,
      Function<InboundDelivery, @Nullable Delivery<T>> decoder) {
    super(engine);
    this.queue = queue;
    this.decoder = decoder;
  }

  @Override
  public @Nullable Delivery<T> poll(Duration timeout) throws InterruptedException {
    long deadline = System.nanoTime() + Bounds.waitOf(timeout).toNanos();
    while (true) {
      long left = Math.max(0, deadline - System.nanoTime());
      InboundDelivery received = queue.poll(Duration.ofNanos(left));
      if (received == null) {
        return null;
      }
      Delivery<T> delivery = queue.admit(received) ? decoder.apply(received) : null;
      if (delivery != null) { // otherwise poll the next message
        return delivery;
      }
    }
  }
}
