package io.floatvalve.pulsar.internal.client;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Tracks whether one Pulsar consumer is connected, and whether it has lost a connection before.
 * Pulsar's client does not report lost connections, so {@link #detectLoss} must be called
 * regularly.
 *
 * <p>A consumer that loses one connection after another before a message arrives counts as down,
 * even in the moments in which it is connected. An idle consumer must not, so a connection that has
 * lasted 10 seconds gets a probe. Its response queues behind a message that takes too long to
 * arrive. A message or that response ends the count. The consumer is down after five losses in a
 * row, or after two connections that end while their probe is unanswered. One such connection can
 * be a stall of the network.
 *
 * <p>Changed only under the lock of its {@code CurrentConsumer}.
 */
public final class ConnectionState {
  private static final long PERMITS_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
  private static final long PROBE_AFTER_NANOS = TimeUnit.SECONDS.toNanos(10);
  private static final int MAX_LOSSES = 5;
  private static final int LOSSES_PER_UNANSWERED_PROBE = 3;

  private static final String REPEATED_LOSS =
      " again and again before a message arrived. The network may be unstable, or the broker may"
          + " keep unloading the topic. Or a message takes longer to arrive than the client's"
          + " keepAliveInterval allows, or is too large for the heap after decompression: look for"
          + " an OutOfMemoryError in the log";

  private volatile boolean connected;
  private volatile boolean reconnected;
  // How many connections in a row were lost before a message arrived.
  private volatile int losses;
  private long disconnectedMillis; // the last value that Pulsar's client returned
  private long changedNanos; // when the connection was last opened or lost
  private @Nullable CompletableFuture<?> probe; // the last one of this connection
  private long probedNanos;

  /**
   * Must be called when a new Pulsar consumer has subscribed.
   *
   * @param disconnectedMillis when this Pulsar consumer was last disconnected, as in {@link
   *     #detectLoss}
   */
  public void handleSubscribed(long disconnectedMillis, long nowNanos) {
    this.disconnectedMillis = disconnectedMillis;
    changedNanos = nowNanos;
    probe = null;
    connected = true;
  }

  /** Must be called when the Pulsar consumer is closed or replaced. */
  public void handleClosed() {
    connected = false;
  }

  /**
   * Must be called when another Pulsar consumer replaces the current one. The broker then
   * redelivers unacknowledged messages.
   */
  public void handleNewConsumer() {
    reconnected = true;
  }

  /**
   * Updates the state with new values from the Pulsar consumer. Returns whether the connection was
   * lost since the last call.
   *
   * @param disconnectedMillis when the Pulsar consumer was last disconnected, in milliseconds since
   *     1970
   * @param lastArrivalNanos the {@link System#nanoTime} at which the last message arrived
   */
  public boolean detectLoss(
      boolean connectedNow, long disconnectedMillis, long lastArrivalNanos, long nowNanos) {
    boolean lost = disconnectedMillis != this.disconnectedMillis || (connected && !connectedNow);
    boolean answered = probe != null && probe.isDone() && !probe.isCompletedExceptionally();
    if (answered || lastArrivalNanos - changedNanos > 0) {
      losses = 0;
      probe = null;
    }
    if (lost) {
      losses = probe == null ? losses + 1 : losses + LOSSES_PER_UNANSWERED_PROBE;
      probe = null;
      this.disconnectedMillis = disconnectedMillis;
      reconnected = true;
      changedNanos = nowNanos;
    }
    if (connectedNow && !connected) {
      changedNanos = nowNanos;
    } else if (!connectedNow && nowNanos - changedNanos > PROBE_AFTER_NANOS) {
      losses = 0; // an outage, which no message has caused
    }
    connected = connectedNow;
    return lost;
  }

  /**
   * Sends a probe if no message has arrived since a loss, and repeats one that has failed.
   *
   * @param request sends a request on the consumer's connection, or returns null if it cannot
   */
  public void probeIfDue(long nowNanos, Supplier<@Nullable CompletableFuture<?>> request) {
    CompletableFuture<?> last = probe;
    if (losses > 0
        && connected
        && (last == null || last.isCompletedExceptionally())
        && nowNanos - (last == null ? changedNanos : probedNanos) > PROBE_AFTER_NANOS) {
      probedNanos = nowNanos;
      probe = request.get();
    }
  }

  /**
   * Returns whether the Pulsar consumer is connected. Returns false if it repeatedly loses its
   * connection before a message arrives.
   */
  public boolean isUp() {
    return connected && !isRepeatedlyLost();
  }

  private boolean isRepeatedlyLost() {
    return losses >= MAX_LOSSES;
  }

  /**
   * Returns a text that describes the lost connection. Called after {@link #detectLoss} has
   * returned true.
   */
  public String describeLoss(String topic) {
    return "connection of " + topic + " lost" + (isRepeatedlyLost() ? REPEATED_LOSS : "");
  }

  /**
   * Returns whether there was an earlier connection. The broker may then deliver messages that it
   * has delivered before.
   */
  public boolean isReconnected() {
    return reconnected;
  }

  /**
   * Returns whether Pulsar's client has sent permits to the broker on the current connection. It
   * does so within 100 ms after a reconnect.
   */
  public boolean hasSentPermits(long disconnectedMillis, long nowNanos) {
    return connected
        && disconnectedMillis == this.disconnectedMillis
        && nowNanos - changedNanos >= (reconnected ? PERMITS_DELAY_NANOS : 0);
  }
}
