package io.floatvalve.internal.consume;

import io.floatvalve.internal.spi.ReceiveLink;
import org.jspecify.annotations.Nullable;

/** An AMQP channel or Pulsar consumer that receives messages. A lost channel is not reused. */
final class ConsumerChannel implements ReceiveLink.Listener {
  private final ConsumerEngine engine;
  final long generation;
  final boolean first; // true for the first channel of the consumer
  private final long createdNanos = System.nanoTime();
  private volatile @Nullable ReceiveLink link;
  private volatile boolean lost;
  private volatile boolean connected = true;
  long countedUnreadable; // written by ConsumerStatistics, under the engine's lock

  ConsumerChannel(ConsumerEngine engine, long generation, boolean first) {
    this.engine = engine;
    this.generation = generation;
    this.first = first;
  }

  void setLink(ReceiveLink link) {
    this.link = link;
  }

  /** Returns the adapter's channel. Must not be called before {@link #setLink}. */
  ReceiveLink link() {
    ReceiveLink open = link;
    if (open == null) {
      throw new IllegalStateException("the channel is not open yet");
    }
    return open;
  }

  boolean isLost() {
    return lost;
  }

  boolean isConnected() {
    return connected && !lost;
  }

  long ageNanos() {
    return System.nanoTime() - createdNanos;
  }

  /** Called when the engine closes the channel. A closed channel is treated like a lost one. */
  void markLost() {
    lost = true;
  }

  // The client library calls the following methods on its own threads.

  @Override
  public void messageAvailable() {
    engine.wake();
  }

  @Override
  public void disconnected(String detail) {
    connected = false;
    engine.recovery().disconnected(detail);
  }

  @Override
  public void reconnected() {
    connected = true;
    engine.recovery().reconnected();
  }

  @Override
  public void lost(boolean connection, boolean retryable, String detail) {
    lost = true;
    engine.recovery().lost(this, detail);
  }
}
