package io.floatvalve.rabbitmq;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes the acknowledgements of all channels of one connection to its socket. If the socket
 * blocks, handlers continue to run.
 */
final class AckWriter implements Runnable {
  private static final Logger LOG = LoggerFactory.getLogger(AckWriter.class);

  /**
   * The value that {@link AckSource#nextWriteNanos} returns if the channel has nothing to write.
   */
  static final long NEVER = Long.MAX_VALUE;

  private static final long ORIGIN = System.nanoTime();
  private static final long NOT_SLEEPING = Long.MIN_VALUE;
  private static final long LONGEST_SLEEP_NANOS = 1_000_000_000L;

  /**
   * A channel whose acknowledgements are written by the {@link AckWriter}. Only the thread of the
   * {@code AckWriter} calls these methods.
   */
  interface AckSource {
    /**
     * Returns the time at which {@link #writeAcks} must be called, measured with {@link
     * AckWriter#now}. Returns {@link #NEVER} if there is nothing to write.
     */
    long nextWriteNanos();

    /**
     * Writes acknowledgements, and updates {@link #nextWriteNanos}. Blocks while the socket blocks.
     * Never throws.
     */
    void writeAcks(WriteBuffer out);
  }

  /*
   * `wakeAt` wakes the thread if a channel must write earlier than planned. The thread cannot miss
   * such a change: the channel sets its `nextWriteNanos` and then reads `sleepsUntil`, while the
   * thread sets `sleepsUntil` and then reads each `nextWriteNanos` again. Both fields are volatile,
   * so either the channel or the thread sees the new value.
   */
  private final WriteBuffer out;
  private final List<AckSource> sources = new CopyOnWriteArrayList<>();
  private volatile long sleepsUntil = NOT_SLEEPING;
  private volatile @Nullable Thread thread;
  private volatile boolean stopped;

  AckWriter(WriteBuffer out) {
    this.out = out;
  }

  /** Returns the nanoseconds since a start that is the same for all connections. */
  long now() {
    return System.nanoTime() - ORIGIN;
  }

  void add(AckSource source) {
    sources.add(source);
  }

  void remove(AckSource source) {
    sources.remove(source);
  }

  /**
   * Wakes the thread at {@code nanos} at the latest. Must be called after {@link
   * AckSource#nextWriteNanos} has changed.
   *
   * @param nanos a value of {@link #now}
   */
  void wakeAt(long nanos) {
    if (nanos < sleepsUntil) {
      LockSupport.unpark(thread);
    }
  }

  /** Ends the thread that writes the acknowledgements. */
  void stop() {
    stopped = true;
    LockSupport.unpark(thread);
  }

  @Override
  public void run() {
    thread = Thread.currentThread();
    while (!stopped) {
      long now = now();
      for (AckSource each : sources) {
        if (each.nextWriteNanos() <= now) {
          writeAcksOf(each);
        }
      }
      long until = Math.min(earliestWrite(), now + LONGEST_SLEEP_NANOS);
      sleepsUntil = until;
      if (earliestWrite() >= until && !stopped) {
        long nanos = until - now();
        if (nanos > 0) {
          LockSupport.parkNanos(this, nanos);
        }
      }
      sleepsUntil = NOT_SLEEPING;
    }
  }

  private long earliestWrite() {
    long earliestWrite = NEVER;
    for (AckSource each : sources) {
      earliestWrite = Math.min(earliestWrite, each.nextWriteNanos());
    }
    return earliestWrite;
  }

  @SuppressWarnings("CatchingUnchecked") // a failure of one channel must not stop the others
  private void writeAcksOf(AckSource source) {
    try {
      source.writeAcks(out);
    } catch (Exception e) {
      LOG.error("Acknowledgements on {} could not be written", source, e);
    }
  }
}
