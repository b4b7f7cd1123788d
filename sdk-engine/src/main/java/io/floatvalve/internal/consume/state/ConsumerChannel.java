package io.floatvalve.internal.consume.state;

import io.floatvalve.internal.spi.AddedDeadLetters;
import io.floatvalve.internal.spi.Observation;
import io.floatvalve.internal.spi.ReceiveLink;
import io.floatvalve.internal.spi.ReceiveListener;
import io.floatvalve.internal.spi.Received;
import io.floatvalve.internal.util.HandlerPublishes;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The engine's view of one AMQP channel or Pulsar consumer. It holds the adapter's {@link
 * ReceiveLink}, forwards its callbacks, and has one {@link RepublishWindow} for retries and one for
 * dead letters.
 *
 * <p>A channel that is only disconnected stays in use, because the client library reconnects it. A
 * lost channel has closed for good, and is never reused: {@code ConsumerRecovery} creates a new
 * object. Each message refers to the channel that delivered it, so that it is never acknowledged on
 * another one.
 */
public final class ConsumerChannel implements ReceiveListener, HandlerPublishes.Input {
  /** Is called on threads of the client library, so it must not take the consumer's lock. */
  public interface Listener {
    boolean isStartWaiting();

    void messageAvailable();

    void disconnected(String detail);

    void partlyDisconnected(String detail);

    void reconnected();

    void lost(ConsumerChannel channel, String detail);

    /** Unlike the other methods, this one is not called by the client, and may take the lock. */
    void closeAsLost(ConsumerChannel channel, String reason);
  }

  private final Listener listener;
  private final long generation;
  private final boolean first; // true for the first channel of the consumer
  private final long createdNanos = System.nanoTime();
  private volatile @Nullable ReceiveLink link;
  private volatile RoundTripMeter roundTrip = new RoundTripMeter();
  private volatile @Nullable AddedDeadLetters added;
  private volatile boolean lost;
  private volatile boolean connected = true;
  // Written under the lock of this object.
  private volatile CompletableFuture<@Nullable String> roundTripsOfCalls =
      CompletableFuture.completedFuture(null);
  // Guarded by the consumer's lock.
  private final RepublishWindow retries;
  private final RepublishWindow deadLetters;

  private long countedUnreadable;

  public ConsumerChannel(Listener listener, long generation, boolean first, boolean hasQuotas) {
    this.listener = listener;
    this.generation = generation;
    this.first = first;
    retries = new RepublishWindow("retries", hasQuotas, createdNanos);
    deadLetters = new RepublishWindow("dead letters", hasQuotas, createdNanos);
  }

  public long generation() {
    return generation;
  }

  public boolean isFirst() {
    return first;
  }

  public RepublishWindow retries() {
    return retries;
  }

  public RepublishWindow deadLetters() {
    return deadLetters;
  }

  /**
   * Returns how many of the unreadable messages of this channel no earlier call has counted. Two
   * threads can bring their observations in any order.
   */
  public long claimUnreadable(long observed) {
    long added = Math.max(0, observed - countedUnreadable);
    countedUnreadable += added;
    return added;
  }

  public void setLink(ReceiveLink link) {
    roundTrip.start(link);
    this.link = link;
  }

  /** Must be called after {@link #setLink}, and before the first message. */
  public void addDeadLetters() {
    added = link().addDeadLetters();
  }

  /** Returns null without {@link ConsumerSettings#addsDeadLetters}. */
  public @Nullable AddedDeadLetters addedDeadLetters() {
    return added;
  }

  /** Can wait for some seconds after opening, so it is for the thread of a handler. */
  public void awaitAddedDeadLetters() {
    Optional.ofNullable(added).ifPresent(AddedDeadLetters::awaitScope);
  }

  /** Returns whether such a failure of this message needs an added dead letter. */
  public boolean copies(AddedDeadLetters.Scope failure, Received message) {
    AddedDeadLetters known = added;
    return known != null && known.scopeOf(message).includes(failure);
  }

  public RoundTripMeter roundTrip() {
    return roundTrip;
  }

  /** Returns the adapter's channel. Must not be called before {@link #setLink}. */
  public ReceiveLink link() {
    ReceiveLink open = link;
    if (open == null) {
      throw new IllegalStateException("the channel is not open yet");
    }
    return open;
  }

  public boolean isLost() {
    return lost;
  }

  public boolean isConnected() {
    return connected && !lost;
  }

  public long ageNanos() {
    return System.nanoTime() - createdNanos;
  }

  /** Called when the engine closes the channel. A closed channel is treated like a lost one. */
  public void markLost() {
    lost = true;
  }

  /** Has the channel closed in the background and replaced, although it works. */
  public void closeAsLost(String reason) {
    listener.closeAsLost(this, reason);
  }

  @Override
  public CompletableFuture<@Nullable String> dependOn(CompletableFuture<@Nullable String> next) {
    CompletableFuture<@Nullable String> result =
        next.whenComplete(
            (reason, error) -> {
              if (reason != null) {
                closeAsLost(reason);
              }
            });
    synchronized (this) {
      roundTripsOfCalls =
          roundTripsOfCalls.thenCombine(result, (earlier, own) -> earlier == null ? own : earlier);
    }
    return result;
  }

  /** Combines all results of {@link #dependOn} so far. */
  public CompletableFuture<@Nullable String> roundTripsOfCalls() {
    return roundTripsOfCalls;
  }

  // The client library calls the following methods on its own threads.

  @Override
  public boolean isStartWaiting() {
    return listener.isStartWaiting();
  }

  @Override
  public void messageAvailable() {
    listener.messageAvailable();
  }

  @Override
  public void disconnected(String detail) {
    connected = false;
    listener.disconnected(detail);
  }

  @Override
  public void partlyDisconnected(String detail) {
    roundTrip = roundTrip.restarted(); // the partitions can move to another region one by one
    listener.partlyDisconnected(detail);
  }

  @Override
  public void reconnected() {
    roundTrip = new RoundTripMeter(); // the new broker may be in another region
    connected = true;
    listener.reconnected();
  }

  @Override
  public void lost(boolean connection, boolean retryable, String detail) {
    lost = true;
    listener.lost(this, detail);
  }

  /** Returns null if the channel is lost, or if there is none. */
  public static @Nullable Observation observe(@Nullable ConsumerChannel channel) {
    return channel == null || channel.isLost() ? null : channel.link().observe();
  }
}
