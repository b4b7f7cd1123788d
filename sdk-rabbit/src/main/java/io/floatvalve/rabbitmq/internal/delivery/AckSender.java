package io.floatvalve.rabbitmq.internal.delivery;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Method;
import io.floatvalve.rabbitmq.internal.connection.BrokerErrors;
import io.floatvalve.rabbitmq.internal.connection.ConnectionTimer;
import io.floatvalve.rabbitmq.internal.connection.DeliveryFailureListener;
import io.floatvalve.rabbitmq.internal.connection.Threads;
import io.floatvalve.rabbitmq.internal.connection.WriteBuffer;
import io.floatvalve.rabbitmq.internal.message.DeliveryTracker;
import io.floatvalve.rabbitmq.internal.message.DeliveryTracker.Commands;
import java.io.IOException;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes the acknowledgements and requeues of one channel to the socket, several at a time and on
 * the timer thread of the connection. That saves work for the broker, and a handler never waits for
 * the network.
 *
 * <p>They are written when a batch is complete, or after a short delay. For example, with a
 * prefetch of 120, a batch has 20 acknowledgements, and an incomplete batch is written after 20 ms
 * by default. That of a lone message after a silence is written at once. Each run also lets the
 * subscription continue a change of its prefetch, which can hold back acknowledgements for longer.
 *
 * <p>Callers hold the lock of the subscription, except for {@link #run} and {@link #flush}.
 */
public final class AckSender implements ConnectionTimer.Task {
  private static final Logger LOG = LoggerFactory.getLogger(AckSender.class);

  /** The methods are called with the lock. */
  public interface Subscription {
    boolean isClosed();

    /** Returns how many acknowledgements may be sent together. */
    int ackBatch();

    /** Records that the broker may soon send messages. */
    void expectMessages();

    /** Returns the time of the next step, or {@link ConnectionTimer#NEVER}. */
    default long continuePrefetchChange() {
      return ConnectionTimer.NEVER;
    }
  }

  /**
   * Commands that the broker should get all or not at all, so they share one write to the socket.
   * The acknowledgements that are due stand between them.
   */
  public record Group(Method first, @Nullable Method last) {}

  private final Subscription subscription;
  private final Channel channel;
  private final ConnectionTimer timer;
  private final long delayNanos;
  private final Object lock;
  private final DeliveryTracker deliveries;
  private final Commands commands = new Commands(); // used by the thread of the timer
  private volatile long nextRunNanos = ConnectionTimer.NEVER; // written under lock
  private @Nullable Group group; // until it is written
  private boolean sendingAll;
  private long busyUntilNanos; // a delay after the last acknowledgement was written
  private int writing; // how many acknowledgements are being written to the socket

  public AckSender(
      Subscription subscription,
      Channel channel,
      ConnectionTimer timer,
      Duration delay,
      Object lock,
      DeliveryTracker deliveries) {
    this.subscription = subscription;
    this.channel = channel;
    this.timer = timer;
    this.delayNanos = delay.toNanos();
    this.lock = lock;
    this.deliveries = deliveries;
  }

  /** Must be called after each acknowledgement. */
  public void acknowledged(boolean prefetchChanges) {
    int batch = subscription.ackBatch();
    long now = timer.now();
    boolean alone = deliveries.outstanding() == 1 && now >= busyUntilNanos;
    boolean enough = deliveries.leadingAcks() >= batch || deliveries.unsent() >= 2 * batch;
    runAt(!prefetchChanges && (alone || enough) ? 0 : now + delayNanos);
  }

  public boolean isDelayingAny() {
    return !sendingAll && deliveries.unsent() > 0;
  }

  public void sendAll() {
    sendingAll = true;
    runAt(0);
  }

  public void send(Group next) {
    group = next;
    runAt(0);
  }

  public boolean isGroupWritten() {
    return group == null;
  }

  /** Makes the timer call {@link #run} at this value of {@link ConnectionTimer#now}, or earlier. */
  public void runAt(long nanos) {
    if (nanos < nextRunNanos) {
      nextRunNanos = nanos;
      timer.wakeAt(nanos);
    }
  }

  @Override
  public long nextRunNanos() {
    return nextRunNanos;
  }

  @Override
  public void run(WriteBuffer out) {
    Group due;
    synchronized (lock) {
      boolean wasDelayed = nextRunNanos > 0;
      nextRunNanos = ConnectionTimer.NEVER;
      if (subscription.isClosed()) {
        return;
      }
      due = group;
      collectCommands();
      long nextStep = subscription.continuePrefetchChange();
      // More will probably follow, and need not wake the timer then.
      if (deliveries.unsent() > 0 || (wasDelayed && writing > 1)) {
        runAt(timer.now() + delayNanos);
      }
      runAt(Math.max(timer.now() + 1_000_000, nextStep));
    }
    boolean written = (due == null && commands.count() == 0) || write(due, out);
    synchronized (lock) {
      if (due != null) {
        group = null;
      }
      if (written) {
        writing = 0;
      }
      lock.notifyAll();
    }
  }

  private void collectCommands() {
    int before = deliveries.unsent();
    boolean all =
        sendingAll || deliveries.leadingAcks() == 0 || before >= 2 * subscription.ackBatch();
    sendingAll = false;
    deliveries.collectCommands(all, commands);
    writing = before - deliveries.unsent();
    if (writing > 0) {
      subscription.expectMessages();
      busyUntilNanos = timer.now() + delayNanos;
    }
  }

  /**
   * Writes the collected commands to the socket. Returns false if the channel was closed before all
   * were written.
   */
  private boolean write(@Nullable Group around, WriteBuffer out) {
    boolean written = true;
    out.ignoreFlushes();
    try {
      write(around == null ? null : around.first());
      write(commands);
      write(around == null ? null : around.last());
    } catch (IOException | RuntimeException e) {
      handleFailedWrite(e);
      written = false;
    } finally {
      commands.clear();
      out.allowFlushes();
    }
    try {
      out.flushAll();
    } catch (IOException e) {
      LOG.debug("{} was closed: {}", this, BrokerErrors.detail(e));
      written = false;
    }
    return written;
  }

  /**
   * The shutdown listener reports a closed channel or a broken socket. Any other failure must end
   * the channel too, as that of the application's {@code TrafficListener}. Otherwise, a later
   * acknowledgement with {@code multiple} would include the messages whose requeue was not written.
   */
  private void handleFailedWrite(Exception failure) {
    if (failure instanceof RuntimeException
        && channel.isOpen()
        && channel.getDefaultConsumer() instanceof DeliveryFailureListener listener) {
      LOG.error("{} could not send an acknowledgement, and closes its channel", this, failure);
      listener.deliveryFailed(DeliveryFailureListener.reasonOf(failure));
    } else {
      LOG.debug("{} was closed: {}", this, BrokerErrors.detail(failure));
    }
  }

  private void write(@Nullable Method command) throws IOException {
    if (command != null) {
      channel.asyncRpc(command);
    }
  }

  private void write(Commands list) throws IOException {
    for (int i = 0; i < list.count(); i++) {
      long tag = list.tag(i);
      switch (list.kind(i)) {
        case Commands.ACK -> channel.basicAck(tag, false);
        case Commands.ACK_UP_TO -> channel.basicAck(tag, true);
        case Commands.REJECT -> channel.basicNack(tag, false, false);
        case Commands.COUNTED_REQUEUE -> channel.basicReject(tag, true);
        default -> channel.basicNack(tag, false, true);
      }
    }
  }

  /** Returns how many acknowledgements were not written before this {@link System#nanoTime}. */
  public int flush(long deadline) {
    synchronized (lock) {
      sendAll();
      Threads.await(
          lock, () -> subscription.isClosed() || deliveries.unsent() + writing == 0, deadline);
      return deliveries.unsent() + writing;
    }
  }

  @Override
  public String toString() {
    return subscription.toString();
  }
}
