package io.floatvalve.internal.publish;

import io.floatvalve.Event;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Confirmed;
import io.floatvalve.PublishOutcome.Nacked;
import io.floatvalve.PublishOutcome.NotSent;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.PublishOutcome.Returned;
import io.floatvalve.PublishOutcome.Unknown;
import io.floatvalve.internal.flow.ConfirmWindow;
import io.floatvalve.internal.flow.InFlightWindow;
import io.floatvalve.internal.health.PublisherStatus.Ignored;
import io.floatvalve.internal.spi.PublishLink;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the unconfirmed messages of one publishing channel. The adapter reports confirms, nacks,
 * returns and changes of the connection to this listener. It finds the message by its sequence
 * number, passes the result to the {@link OutcomeDecider}, and updates the {@link ConfirmWindow},
 * which limits how many messages may be unconfirmed.
 *
 * <p>Each channel has its own tracker, because sequence numbers begin at 1 on each channel.
 * Whatever arrives after the channel was replaced is ignored, so it cannot be applied to the wrong
 * message.
 *
 * <p>A message whose timeout has expired gets the outcome {@code Unknown}, but keeps its place in
 * the window until its confirm or nack arrives, because the broker still has to process it.
 *
 * <p>It also handles trouble on the channel. It changes the publisher's state when the connection
 * is blocked, unblocked, interrupted or back, and passes a lost channel to {@link ChannelRecovery}.
 * It moves the messages for unavailable partitions to the {@link PartitionOutage}. If the broker
 * nacks everything for 5 s, it stops sending so that the channel is replaced, unless the producer
 * is exclusive or partitions are unavailable. It also notices if the client library {@linkplain
 * #resendsInVain resends an expired message for ever}.
 */
final class ConfirmTracker implements PublishLink.Listener {
  private static final Confirmed CONFIRMED = new Confirmed();

  /**
   * The channel is replaced if the broker has nacked all its messages for this long. Reason: if the
   * length limit of a quorum queue is removed, RabbitMQ 3 continues to nack all messages on open
   * channels (rabbitmq-server issue 12206).
   */
  private static final long MAX_NACKING_NANOS = TimeUnit.SECONDS.toNanos(5);

  private final PublisherEngine engine;
  private final InFlightWindow<PendingPublish> inFlight;
  private final ConfirmWindow window;
  private final PartitionOutage outage;
  private final IgnoredCounts counts;
  private volatile @Nullable PublishLink link;

  /** The number of this channel, unique among the publishing channels of this process. */
  final long generation;

  // guarded by the engine's lock
  boolean responded; // whether a confirm, nack or return has arrived
  boolean lost;
  boolean connected = true; // false while the client library reconnects
  @Nullable String blockedBy; // the broker's reason; null if it does not block the connection
  long blockedNanos;
  long openedNanos;
  long acceptingSince; // when the channel was last opened, reconnected or unblocked
  long advancedNanos; // when the oldest message was last confirmed or nacked
  private long aloneSequence; // sequence number of the last message with isSentAlone()
  private long nackingSince; // time of the first nack after the last confirm; 0 for none
  private long oldestAtReconnect; // the oldest unconfirmed message at the last reconnect, or 0
  private boolean sameOldest; // that message was also the oldest at the reconnect before
  private boolean retired; // sends no more messages; replaced when none is unconfirmed

  /**
   * Counts confirms, nacks and returns that came too late or for unknown messages. Guarded by the
   * engine's lock.
   */
  static final class IgnoredCounts {
    long lateConfirms;
    long lateNacks;
    long ofOldChannels;
    long unknownConfirms;
    long unknownReturns;

    Ignored toStatus() {
      return new Ignored(lateConfirms, lateNacks, ofOldChannels, unknownConfirms, unknownReturns);
    }
  }

  ConfirmTracker(PublisherEngine engine, long generation, IgnoredCounts counts) {
    this.engine = engine;
    this.generation = generation;
    this.counts = counts;
    PublisherSettings settings = engine.settings();
    // A new channel is no progress, so this time is too early to restart a timeout.
    this.advancedNanos = System.nanoTime() - settings.timeout().toNanos();
    this.inFlight = new InFlightWindow<>(settings.maxInFlight(), settings.memoryLimit().bytes());
    this.window =
        new ConfirmWindow(
            settings.maxInFlight(),
            settings.timeout().toNanos(),
            engine.broker().hasQuotas(),
            System.nanoTime());
    this.outage = new PartitionOutage(settings, engine.memory());
  }

  void setLink(PublishLink opened) {
    link = opened;
  }

  PublishLink link() {
    return Objects.requireNonNull(link);
  }

  InFlightWindow<PendingPublish> inFlight() {
    assert engine.holdsLock();
    return inFlight;
  }

  ConfirmWindow window() {
    assert engine.holdsLock();
    return window;
  }

  PartitionOutage outage() {
    assert engine.holdsLock();
    return outage;
  }

  /** Returns the sent messages that have no outcome yet. */
  List<PendingPublish> undecided() {
    assert engine.holdsLock();
    List<PendingPublish> all = new ArrayList<>(outage.messages());
    forEachInFlight(all::add);
    all.removeIf(PendingPublish::decided);
    return all;
  }

  private void forEachInFlight(Consumer<PendingPublish> action) {
    for (long s = inFlight.oldest(); s < inFlight.next(); s++) {
      PendingPublish pending = inFlight.get(s);
      if (pending != null) {
        action.accept(pending);
      }
    }
  }

  /** Returns whether this message may be sent now. */
  boolean hasSpace(PendingPublish next) {
    assert engine.holdsLock();
    if (retired
        || !inFlight.hasSpace(next.bytes)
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
  long add(PendingPublish next, long now) {
    assert engine.holdsLock();
    if (inFlight.size() == 0) {
      window.sendingFirst(now);
    }
    next.sentNanos = now;
    next.restartTimeoutAt(engine.decider().progressNanos());
    long sequence = inFlight.tryAdd(next, next.bytes);
    if (next.isSentAlone()) {
      aloneSequence = sequence;
    }
    return sequence;
  }

  /**
   * Removes a message that was added but not sent. Returns false if its outcome is already decided.
   */
  boolean removeUnsent(long sequence, PendingPublish unsent) {
    assert engine.holdsLock();
    if (inFlight.get(sequence) != unsent || unsent.decided()) {
      return false;
    }
    PendingPublish same = inFlight.remove(sequence);
    return same == unsent;
  }

  /** Returns the oldest unconfirmed message, or null. */
  @Nullable PendingPublish oldest() {
    assert engine.holdsLock();
    return inFlight.get(inFlight.oldest());
  }

  /**
   * Returns whether the client library resends an expired message on one connection after another.
   * That message may be what breaks them, and only a new channel is rid of it. An exclusive
   * producer must not be replaced, so its adapter has to drop such a message.
   */
  boolean resendsInVain() {
    assert engine.holdsLock();
    if (!sameOldest || link().isExclusive()) {
      return false;
    }
    PendingPublish inWindow = inFlight.get(oldestAtReconnect);
    PendingPublish oldest = inWindow == null ? outage.get(oldestAtReconnect) : inWindow;
    return oldest != null && oldest.decided();
  }

  /** Must be called when all partitions are connected again. */
  private void noteOldestAtReconnect() {
    long oldest = outage.oldestOr(inFlight.oldest());
    sameOldest = oldest == oldestAtReconnect;
    oldestAtReconnect = oldest < inFlight.next() ? oldest : 0;
  }

  boolean mustBeReplaced() {
    assert engine.holdsLock();
    return retired && inFlight.size() == 0;
  }

  /**
   * Decides the outcome of messages whose publish timeout has expired. They still count as
   * unconfirmed until the broker confirms or nacks them.
   *
   * @param detail the error text for these outcomes
   * @return the nanoseconds until the next timeout expires; {@code Long.MAX_VALUE} for none
   */
  long expire(long now, String detail) {
    assert engine.holdsLock();
    forEachInFlight(each -> each.restartTimeoutAt(advancedNanos));
    long next = Long.MAX_VALUE;
    for (PendingPublish pending : undecided()) {
      long left = pending.deadlineNanos - now;
      if (left > 0) {
        next = Math.min(next, left);
      } else {
        PublishOutcome end = outcomeWithoutConfirm(pending, Reason.TIMEOUT, detail);
        engine.decider().setOutcome(pending, end, now);
      }
    }
    return next;
  }

  /**
   * Must be called when the channel was lost or closed. Each unconfirmed message gets an outcome,
   * or is sent again on the next channel.
   *
   * @return how many unconfirmed messages had no outcome before this call
   */
  long endAllAttempts(Reason reason, String detail) {
    assert engine.holdsLock();
    long now = System.nanoTime();
    long count = 0;
    PendingPublish pending = removeOldest();
    while (pending != null) {
      if (!pending.decided()) { // otherwise its timeout has already expired
        pending.restartTimeoutAt(advancedNanos);
        engine.decider().attemptEnded(pending, outcomeWithoutConfirm(pending, reason, detail), now);
        count++;
      }
      pending = removeOldest();
    }
    return count;
  }

  private @Nullable PendingPublish removeOldest() {
    PendingPublish buffered = outage.removeOldestBefore(inFlight.oldest());
    return buffered == null ? inFlight.removeOldest(Long.MAX_VALUE) : buffered;
  }

  private static PublishOutcome outcomeWithoutConfirm(
      PendingPublish pending, Reason reason, String detail) {
    // The outcome of a returned message is known without a confirm.
    Returned returned = pending.returned;
    return returned == null ? new Unknown(pending.message(), reason, detail) : returned;
  }

  // The client library calls the following methods. It does not hold the engine's lock.

  @Override
  public void confirmed(long sequence, boolean upTo, @Nullable Object receipt) {
    applyConfirmOrNack(sequence, upTo, receipt, null, true);
  }

  @Override
  public void nacked(long sequence, boolean upTo, @Nullable String reason) {
    applyConfirmOrNack(sequence, upTo, null, reason, false);
  }

  private void applyConfirmOrNack(
      long sequence,
      boolean upTo,
      @Nullable Object receipt,
      @Nullable String reason,
      boolean confirmed) {
    long now = System.nanoTime();
    engine.lock();
    try {
      if (!isCurrent(1)) {
        return;
      }
      engine.failFast().brokerAnswered(now);
      if (confirmed || outage.isActive() || link().isExclusive()) {
        nackingSince = 0;
      } else if (nackingSince == 0) {
        nackingSince = now;
      } else {
        retired |= now - nackingSince > MAX_NACKING_NANOS;
      }
      long newest = inFlight.next() - 1;
      long oldest = inFlight.oldest();
      int open = inFlight.size();
      long openBytes = inFlight.bytes();
      double latencyNanos = 0;
      if (sequence > newest || sequence < (upTo ? 0 : 1)) {
        counts.unknownConfirms++; // no message was sent with this number
      } else if (upTo) {
        long last = sequence == 0 ? newest : sequence;
        PendingPublish pending = inFlight.removeOldest(last);
        while (pending != null) {
          applyConfirmOrNack(pending, now, receipt, reason, confirmed);
          latencyNanos += now - pending.sentNanos;
          pending = inFlight.removeOldest(last);
        }
      } else {
        PendingPublish pending = inFlight.remove(sequence);
        if (pending == null) {
          applyConfirmOrNackOutsideWindow(sequence, now, receipt, reason, confirmed);
        } else {
          applyConfirmOrNack(pending, now, receipt, reason, confirmed);
          latencyNanos += now - pending.sentNanos;
        }
      }
      advancedNanos = inFlight.oldest() == oldest ? advancedNanos : now;
      adaptWindow(now, open - inFlight.size(), openBytes - inFlight.bytes(), latencyNanos);
    } finally {
      engine.unlock();
    }
  }

  @Override
  public void confirmed(long[] sequences, Object[] receipts, int count) {
    long now = System.nanoTime();
    engine.lock();
    try {
      if (!isCurrent(count)) {
        return;
      }
      engine.failFast().brokerAnswered(now);
      nackingSince = 0;
      long oldest = inFlight.oldest();
      int open = inFlight.size();
      long openBytes = inFlight.bytes();
      double latencyNanos = 0;
      for (int i = 0; i < count; i++) {
        PendingPublish pending = inFlight.remove(sequences[i]);
        if (pending == null) {
          applyConfirmOrNackOutsideWindow(sequences[i], now, receipts[i], null, true);
        } else {
          applyConfirmOrNack(pending, now, receipts[i], null, true);
          latencyNanos += now - pending.sentNanos;
        }
      }
      advancedNanos = inFlight.oldest() == oldest ? advancedNanos : now;
      adaptWindow(now, open - inFlight.size(), openBytes - inFlight.bytes(), latencyNanos);
    } finally {
      engine.unlock();
    }
  }

  /**
   * Returns whether the publisher still uses this channel. If not, counts what has arrived as
   * ignored.
   *
   * @param count how many confirms, nacks or returns have arrived
   */
  private boolean isCurrent(int count) {
    assert engine.holdsLock();
    if (engine.channel() != this) {
      counts.ofOldChannels += count;
      return false;
    }
    responded = true;
    return true;
  }

  private void applyConfirmOrNack(
      PendingPublish pending,
      long now,
      @Nullable Object receipt,
      @Nullable String reason,
      boolean confirmed) {
    assert engine.holdsLock();
    if (pending.decided()) { // its timeout has already expired
      if (confirmed) {
        counts.lateConfirms++;
      } else {
        counts.lateNacks++;
      }
      return;
    }
    PublishOutcome end = pending.returned;
    if (end == null && confirmed) {
      end = receipt == null ? CONFIRMED : new Confirmed(receipt);
      engine.latencies().recordConfirmTime(now - pending.sentNanos);
    } else if (end == null) {
      end = new Nacked(pending.message(), reason == null ? "the broker gave no reason" : reason);
      engine.throttling().checkForLimit(reason);
    }
    engine.decider().attemptEnded(pending, end, now);
  }

  private void applyConfirmOrNackOutsideWindow(
      long sequence,
      long now,
      @Nullable Object receipt,
      @Nullable String reason,
      boolean confirmed) {
    PendingPublish buffered = outage.remove(sequence);
    if (buffered == null) {
      counts.unknownConfirms++;
    } else {
      applyConfirmOrNack(buffered, now, receipt, reason, confirmed);
    }
  }

  /**
   * Adapts the limit on unconfirmed messages after confirms or nacks.
   *
   * @param settled how many messages the broker has confirmed or nacked
   * @param bytes the size of their payloads
   * @param latencyNanos the sum of their latencies
   */
  private void adaptWindow(long now, int settled, long bytes, double latencyNanos) {
    assert engine.holdsLock();
    if (settled == 0) {
      return;
    }
    long meanNanos = (long) (latencyNanos / settled);
    boolean wasFull = !window.maySend(inFlight.size() + settled, inFlight.bytes() + bytes);
    boolean waiting = engine.admission().hasBacklog(wasFull);
    boolean ownLimit =
        window.size() == engine.settings().maxInFlight() && window.isPrompt(meanNanos);
    window.record(now, settled, bytes, meanNanos, waiting);
    engine.throttling().passed(now, settled, bytes, engine.hasMessageToSend() && !ownLimit);
    engine.admission().wakeIfHalfEmpty();
  }

  @Override
  public void returned(
      long sequence, int replyCode, String replyText, String exchange, String routingKey) {
    engine.lock();
    try {
      if (!isCurrent(1)) {
        return;
      }
      PendingPublish pending = inFlight.get(sequence);
      if (pending == null) {
        counts.unknownReturns++;
      } else {
        String where =
            exchange.isEmpty()
                ? "no queue '" + routingKey + "'"
                : "no queue for routing key '" + routingKey + "' at exchange '" + exchange + "'";
        String detail = replyCode + " " + replyText + ": " + where;
        pending.returned = new Returned(pending.message(), detail);
      }
    } finally {
      engine.unlock();
    }
  }

  @Override
  public void unknownMessageReturned(String detail) {
    engine.lock();
    try {
      counts.unknownReturns++;
    } finally {
      engine.unlock();
    }
  }

  @Override
  public void notSent(long sequence, PublishLink.Unsent why, String detail) {
    Reason reason =
        switch (why) {
          case TOO_LARGE -> Reason.TOO_LARGE;
          case INVALID -> Reason.INVALID;
          case NO_ROOM -> Reason.QUEUE_FULL;
        };
    removeUnconfirmed(
        sequence,
        pending -> {
          engine.throttling().checkForLimit(detail);
          String size =
              reason == Reason.TOO_LARGE ? "; the payload has " + pending.bytes + " bytes" : "";
          engine
              .decider()
              .attemptEnded(
                  pending,
                  new NotSent(pending.message(), reason, detail + size),
                  System.nanoTime());
        });
  }

  @Override
  public void outcomeUnknown(long sequence, String detail) {
    removeUnconfirmed(
        sequence,
        pending -> {
          engine.throttling().checkForLimit(detail);
          long now = System.nanoTime();
          engine
              .decider()
              .attemptEnded(
                  pending, outcomeWithoutConfirm(pending, Reason.CONNECTION_LOST, detail), now);
        });
  }

  /**
   * Removes a message that the broker will not confirm.
   *
   * @param end decides the outcome of the message, or sends it again
   */
  private void removeUnconfirmed(long sequence, Consumer<PendingPublish> end) {
    engine.lock();
    try {
      if (engine.channel() != this) {
        counts.ofOldChannels++;
        return;
      }
      PendingPublish pending =
          inFlight.get(sequence) == null ? outage.remove(sequence) : inFlight.remove(sequence);
      if (pending == null) {
        counts.unknownConfirms++;
      } else if (!pending.decided()) { // otherwise its timeout has already expired
        end.accept(pending);
      }
    } finally {
      engine.unlock();
    }
  }

  @Override
  public void disconnected(String detail) {
    engine.lock();
    try {
      connected = false;
      if (engine.channel() != this) {
        return;
      }
      engine.recovery().connectionLost(detail);
    } finally {
      engine.unlock();
    }
    engine.report(
        Event.Type.CONNECTION_LOST,
        "the connection was lost. Floatvalve reconnects. Reason: " + detail);
  }

  @Override
  public void reconnected() {
    engine.lock();
    try {
      connected = true;
      acceptingSince = System.nanoTime();
      if (engine.channel() != this) {
        return;
      }
      if (!outage.isActive()) {
        noteOldestAtReconnect();
      }
      engine.changeState(PublisherState.Event.CONNECTED);
      engine.recovery().reconnected();
    } finally {
      engine.unlock();
    }
    engine.report(Event.Type.CONNECTED, "connected again");
  }

  @Override
  public void partitionsUnavailable(String names) {
    engine.lock();
    try {
      outage.begin(names, System.nanoTime());
      while (inFlight.size() > 0) { // the partitions of these messages are unknown
        moveOutOfWindow(inFlight.oldest());
      }
    } finally {
      engine.unlock();
    }
  }

  @Override
  public void buffered(long sequence) {
    engine.lock();
    try {
      if (outage.isActive()) {
        moveOutOfWindow(sequence);
      }
    } finally {
      engine.unlock();
    }
  }

  private void moveOutOfWindow(long sequence) {
    PendingPublish pending = inFlight.remove(sequence);
    if (pending != null) {
      pending.restartTimeoutAt(advancedNanos);
      outage.add(sequence, pending);
    }
  }

  @Override
  public void partitionOutageEnded() {
    engine.lock();
    try {
      outage.end();
      if (connected) {
        noteOldestAtReconnect();
      }
    } finally {
      engine.unlock();
    }
  }

  @Override
  public void fenced(String detail) {
    engine.recovery().stopAfterFencing(this, detail);
  }

  @Override
  public void blocked(String reason) {
    engine.lock();
    try {
      blockedBy = reason;
      blockedNanos = System.nanoTime();
      if (engine.channel() != this) {
        return;
      }
      engine.changeState(PublisherState.Event.BLOCKED);
      engine.throttling().checkForLimit(reason);
    } finally {
      engine.unlock();
    }
    engine.report(
        Event.Type.CONNECTION_BLOCKED,
        "the broker has blocked the connection. Messages wait in the send queue. Reason: "
            + reason);
  }

  @Override
  public void unblocked() {
    engine.lock();
    try {
      blockedBy = null;
      acceptingSince = System.nanoTime();
      if (engine.channel() != this) {
        return;
      }
      engine.changeState(PublisherState.Event.UNBLOCKED);
    } finally {
      engine.unlock();
    }
    engine.report(Event.Type.CONNECTION_UNBLOCKED, "the broker accepts messages again");
  }

  @Override
  public void lost(boolean connection, String detail) {
    boolean unused =
        engine
            .recovery()
            .handleLoss(this, connection ? Reason.CONNECTION_LOST : Reason.CHANNEL_CLOSED, detail);
  }
}
