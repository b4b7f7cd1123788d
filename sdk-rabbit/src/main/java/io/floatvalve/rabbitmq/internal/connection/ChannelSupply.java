package io.floatvalve.rabbitmq.internal.connection;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ShutdownListener;
import java.io.IOException;
import java.util.Queue;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Opens the channels of one connection, and keeps a few spare ones for brief commands. If all are
 * in use, callers wait in turn, because a {@link ConnectionGroup} leaves only a few for such
 * commands. Thread-safe.
 */
final class ChannelSupply {
  static final int MAX_SPARES = 3;

  /** The wait ends if nobody has got a channel for this long. */
  private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(10);

  private final Connection connection;
  private final ShutdownListener onShutdown;
  private final Queue<Channel> spares = new ArrayBlockingQueue<>(MAX_SPARES);
  private final ReentrantLock turn = new ReentrantLock(true); // held by the first that waits
  private final Semaphore freed = new Semaphore(0);
  private long servedNanos = System.nanoTime(); // guarded by turn

  /** {@code onShutdown} is added to each channel. */
  ChannelSupply(Connection connection, ShutdownListener onShutdown) {
    this.connection = connection;
    this.onShutdown = onShutdown;
    connection.addShutdownListener(signal -> wakeFirst());
  }

  /** Returns a new channel, or a spare one if no further channel is allowed. */
  Channel open() throws IOException {
    Channel channel = create();
    return channel == null ? awaitFree() : channel;
  }

  /** Returns a spare channel, or a new one if there is none. */
  Channel borrow() throws IOException {
    Channel channel = turn.isLocked() ? awaitFree() : takeSpare();
    return channel == null ? open() : channel;
  }

  /** Returns false if the channel is not kept, and the caller must close it. */
  boolean giveBack(Channel channel) {
    boolean kept = channel.isOpen() && spares.offer(channel);
    wakeFirst();
    return kept;
  }

  private @Nullable Channel takeSpare() {
    Channel channel = spares.poll();
    return channel == null || channel.isOpen() ? channel : takeSpare();
  }

  private @Nullable Channel create() throws IOException {
    Channel channel = connection.createChannel();
    if (channel != null) {
      channel.addShutdownListener(onShutdown);
      channel.addShutdownListener(signal -> wakeFirst());
    }
    return channel;
  }

  private void wakeFirst() {
    if (turn.isLocked()) {
      freed.release();
    }
  }

  private Channel awaitFree() throws IOException {
    long start = System.nanoTime();
    turn.lock();
    try {
      long deadline = (servedNanos - start > 0 ? servedNanos : start) + PATIENCE_NANOS;
      do {
        freed.drainPermits();
        Channel channel = takeSpare();
        channel = channel == null ? create() : channel;
        if (channel != null) {
          servedNanos = System.nanoTime();
          return channel;
        }
      } while (freed.tryAcquire(deadline - System.nanoTime(), TimeUnit.NANOSECONDS));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      turn.unlock();
    }
    throw new IOException(
        "the connection has reached its channel_max of " + connection.getChannelMax());
  }
}
