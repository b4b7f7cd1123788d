package io.floatvalve.internal.consume;

import io.floatvalve.Latency;
import io.floatvalve.MessageConsumer;
import io.floatvalve.internal.base.Bounds;
import io.floatvalve.internal.consume.container.ContainerConsumer;
import io.floatvalve.internal.consume.state.ConsumerChannel;
import io.floatvalve.internal.latency.LatencyView;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/**
 * The {@link MessageConsumer} that the application gets when it starts a consumer. It forwards each
 * call to a part of the {@link ConsumerEngine}, which stays hidden from the application.
 */
sealed class RunningConsumer implements ContainerConsumer permits RunningPullConsumer {
  final ConsumerEngine engine;

  RunningConsumer(ConsumerEngine engine) {
    this.engine = engine;
  }

  @Override
  public boolean pause(Duration timeout) {
    Duration wait = Bounds.waitOf(timeout);
    engine.state.pause();
    return engine.handlers.await(System.nanoTime() + wait.toNanos(), false);
  }

  @Override
  public void resume() {
    engine.recovery.resume();
  }

  @Override
  public Latency latency() {
    return LatencyView.ofConsumer(engine.diagnosis.latency());
  }

  @Override
  public void closeWithin(Duration timeout) {
    engine.closer.closeWithin(timeout);
    engine.handlers.abandon();
  }

  @Override
  public CompletableFuture<?> keepsQueue() {
    ConsumerChannel channel = engine.state.channel();
    return channel == null ? CompletableFuture.completedFuture(true) : channel.link().keepsQueue();
  }

  @Override
  public void close() {
    engine.closer.closeWithin(engine.settings.timeouts().consumerClose());
  }
}
