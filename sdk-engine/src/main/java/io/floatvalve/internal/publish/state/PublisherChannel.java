package io.floatvalve.internal.publish.state;

import io.floatvalve.internal.flow.ConfirmWindow;
import io.floatvalve.internal.flow.InFlightWindow;
import io.floatvalve.internal.memory.PublisherMemory;
import io.floatvalve.internal.publish.message.PendingPublish;
import io.floatvalve.internal.publish.message.PublisherSettings;
import io.floatvalve.internal.spi.Broker;
import io.floatvalve.internal.spi.PublishLink;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One publishing channel (a producer on Pulsar), with its unconfirmed messages and what is known
 * about its connection. Sequence numbers begin at 1 on each channel, and a lost channel is never
 * reused.
 *
 * <p>The messages wait in an {@link InFlightWindow}, whose limit is the {@link ConfirmWindow}, or
 * in the {@link PartitionOutage}. A message whose timeout has expired gets the outcome {@code
 * Unknown}, but keeps its place until its confirm or nack arrives, because the broker still has to
 * process it.
 */
public final class PublisherChannel {
  private final PublisherLock lock;
  private final InFlightWindow<PendingPublish> inFlight;
  private final ConfirmWindow window;
  private final PartitionOutage outage;
  private volatile @Nullable PublishLink link;

  /** The number of this channel, unique among the publishing channels of this process. */
  final long generation;

  // guarded by the publisher's lock
  boolean responded; // whether a confirm, nack or return has arrived
  boolean lost;
  boolean connected = true; // false while the client library reconnects
  @Nullable String blockedBy; // the broker's reason; null if it does not block the connection
  long blockedNanos;
  long openedNanos;
  long acceptingSince; // when the channel was last opened, reconnected or unblocked
  long advancedNanos; // when the oldest message was last confirmed or nacked
  private long aloneSequence; // sequence number of the last message with isSentAlone()

  // written by ChannelMonitor, also under the lock
  long nackingSince; // time of the first nack after the last confirm; 0 for none
  long oldestAtReconnect; // the oldest unconfirmed message at the last reconnect, or 0
  boolean sameOldest; // that message was also the oldest at the reconnect before
  boolean retired; // sends no more messages; replaced when none is unconfirmed

  public PublisherChannel(
      long generation,
      PublisherSettings settings,
      PublisherLock lock,
      PublisherMemory memory,
      Broker broker) {
    this.lock = lock;
    this.generation = generation;
    // A new channel is no progress, so this time is too early to restart a timeout.
    this.advancedNanos = System.nanoTime() - settings.timeout().toNanos();
    this.inFlight = new InFlightWindow<>(settings.maxInFlight(), settings.memoryLimit().bytes());
    this.window =
        new ConfirmWindow(
            settings.maxInFlight(),
            settings.timeout().toNanos(),
            broker.hasQuotas(),
            System.nanoTime());
    this.outage = new PartitionOutage(settings, memory);
  }

  public void setLink(PublishLink opened) {
    link = opened;
  }

  public PublishLink link() {
    return Objects.requireNonNull(link);
  }

  public InFlightWindow<PendingPublish> inFlight() {
    assert lock.isHeld();
    return inFlight;
  }

  public ConfirmWindow window() {
    assert lock.isHeld();
    return window;
  }

  public PartitionOutage outage() {
    assert lock.isHeld();
    return outage;
  }

  /** Returns the sent messages that have no outcome yet. */
  public List<PendingPublish> undecided() {
    assert lock.isHeld();
    List<PendingPublish> all = new ArrayList<>(outage.messages());
    forEachInFlight(all::add);
    all.removeIf(PendingPublish::decided);
    return all;
  }

  public void forEachInFlight(Consumer<PendingPublish> action) {
    for (long s = inFlight.oldest(); s < inFlight.next(); s++) {
      PendingPublish pending = inFlight.get(s);
      if (pending != null) {
        action.accept(pending);
      }
    }
  }

  /** Returns whether this message may be sent now. */
  public boolean hasSpace(PendingPublish next) {
    assert lock.isHeld();
    if (retired
        || !inFlight.hasSpace(next.bytes())
        || !window.maySend(inFlight.size(), inFlight.bytes())) {
      return false;
    }
    if (next.isSentAlone()) {
      return inFlight.size() == 0;
    }
    PendingPublish alone = inFlight.get(aloneSequence);
    return alone == null || alone.decided();
  }

  /** Adds a message that will now be sent, and returns its sequence number on this channel. */
  public long add(PendingPublish next, long now) {
    assert lock.isHeld();
    if (inFlight.size() == 0) {
      window.sendingFirst(now);
    }
    next.setSentNanos(now);
    next.restartTimeoutAt(next.owner().progressNanos().getAsLong());
    long sequence = inFlight.tryAdd(next, next.bytes());
    if (next.isSentAlone()) {
      aloneSequence = sequence;
    }
    return sequence;
  }

  /**
   * Removes a message that was added but not sent. Returns false if its outcome is already decided.
   */
  public boolean removeUnsent(long sequence, PendingPublish unsent) {
    assert lock.isHeld();
    if (inFlight.get(sequence) != unsent || unsent.decided()) {
      return false;
    }
    PendingPublish same = inFlight.remove(sequence);
    return same == unsent;
  }

  /** Returns the oldest unconfirmed message, or null. */
  public @Nullable PendingPublish oldest() {
    assert lock.isHeld();
    return inFlight.get(inFlight.oldest());
  }

  /** Removes and returns the oldest message of the window and the outage, or null. */
  public @Nullable PendingPublish removeOldest() {
    PendingPublish buffered = outage.removeOldestBefore(inFlight.oldest());
    return buffered == null ? inFlight.removeOldest(Long.MAX_VALUE) : buffered;
  }

  public long generation() {
    return generation;
  }

  public boolean responded() {
    return responded;
  }

  public void setResponded(boolean value) {
    responded = value;
  }

  public boolean lost() {
    return lost;
  }

  public void setLost(boolean value) {
    lost = value;
  }

  public boolean connected() {
    return connected;
  }

  public void setConnected(boolean value) {
    connected = value;
  }

  public void setBlockedBy(@Nullable String value) {
    blockedBy = value;
  }

  public long blockedNanos() {
    return blockedNanos;
  }

  public void setBlockedNanos(long value) {
    blockedNanos = value;
  }

  public long openedNanos() {
    return openedNanos;
  }

  public void setOpenedNanos(long value) {
    openedNanos = value;
  }

  public long acceptingSince() {
    return acceptingSince;
  }

  public void setAcceptingSince(long value) {
    acceptingSince = value;
  }

  public long advancedNanos() {
    return advancedNanos;
  }

  public void setAdvancedNanos(long value) {
    advancedNanos = value;
  }

  public long nackingSince() {
    return nackingSince;
  }

  public void setNackingSince(long value) {
    nackingSince = value;
  }

  public long oldestAtReconnect() {
    return oldestAtReconnect;
  }

  public void setOldestAtReconnect(long value) {
    oldestAtReconnect = value;
  }

  public boolean sameOldest() {
    return sameOldest;
  }

  public void setSameOldest(boolean value) {
    sameOldest = value;
  }

  public boolean retired() {
    return retired;
  }

  public void setRetired(boolean value) {
    retired = value;
  }
}
