package io.floatvalve.internal.publish.confirm;

import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Confirmed;
import io.floatvalve.PublishOutcome.Nacked;
import io.floatvalve.PublishOutcome.NotSent;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.PublishOutcome.Returned;
import io.floatvalve.internal.flow.InFlightWindow;
import io.floatvalve.internal.publish.message.PendingPublish;
import io.floatvalve.internal.publish.state.PublisherChannel;
import io.floatvalve.internal.publish.state.PublisherChannels.IgnoredCounts;
import io.floatvalve.internal.publish.state.PublisherContext;
import io.floatvalve.internal.spi.PublishLink;
import io.floatvalve.internal.util.MessageBytes;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Matches the confirms, nacks and returns of one channel to its messages, by their sequence
 * numbers, and passes the result of each attempt to the {@link OutcomeDecider}.
 *
 * <p>For example, the messages 4, 5 and 7 are unconfirmed. An ack for 6 with RabbitMQ's {@code
 * multiple} flag removes 4 and 5 from the window, and an ack for 7 without that flag removes only
 * 7. Whatever matches no message, or one whose timeout has expired, is counted as ignored. Guarded
 * by the publisher's lock.
 */
public final class ConfirmTracker {
  private static final Confirmed CONFIRMED = new Confirmed();

  private final PublisherContext context;
  private final PublisherChannel channel;
  private final OutcomeDecider decider;
  private final WindowController window;
  private final IgnoredCounts ignored;
  private long settledPayloadBytes; // since the last progress was recorded

  public ConfirmTracker(
      PublisherContext context,
      PublisherChannel channel,
      OutcomeDecider decider,
      WindowController window) {
    this.context = context;
    this.channel = channel;
    this.decider = decider;
    this.window = window;
    this.ignored = context.channels().ignored();
  }

  /**
   * Applies a confirm or a nack.
   *
   * @param upTo whether it applies to all earlier messages too. With the sequence number 0, it
   *     applies to all messages
   * @param nack the reason of a nack; null for a confirm
   */
  public void confirmedOrNacked(
      long sequence, boolean upTo, @Nullable Object receipt, @Nullable String nack, long now) {
    InFlightWindow<PendingPublish> inFlight = channel.inFlight();
    long newest = inFlight.next() - 1;
    long oldest = inFlight.oldest();
    int open = inFlight.size();
    long openBytes = inFlight.bytes();
    double latencyNanos = 0;
    boolean wasSent = sequence <= newest && sequence >= (upTo ? 0 : 1);
    if (wasSent) {
      latencyNanos =
          upTo
              ? settleUpTo(sequence == 0 ? newest : sequence, receipt, nack, now)
              : settleOne(sequence, receipt, nack, now);
    }
    recordProgress(oldest, open, openBytes, latencyNanos, now);
  }

  /** Applies the first {@code count} of several confirms, each for one message. */
  public void confirmed(long[] sequences, Object[] receipts, int count, long now) {
    InFlightWindow<PendingPublish> inFlight = channel.inFlight();
    long oldest = inFlight.oldest();
    int open = inFlight.size();
    long openBytes = inFlight.bytes();
    double latencyNanos = 0;
    for (int i = 0; i < count; i++) {
      latencyNanos += settleOne(sequences[i], receipts[i], null, now);
    }
    recordProgress(oldest, open, openBytes, latencyNanos, now);
  }

  /** Returns the sum of the latencies of the messages that have left the window. */
  private double settleUpTo(long last, @Nullable Object receipt, @Nullable String nack, long now) {
    double latencyNanos = 0;
    PendingPublish pending = channel.inFlight().removeOldest(last);
    while (pending != null) {
      settle(pending, receipt, nack, now);
      settledPayloadBytes += pending.payloadBytes();
      latencyNanos += now - pending.sentNanos();
      pending = channel.inFlight().removeOldest(last);
    }
    return latencyNanos;
  }

  /** Returns the latency of the message, or 0 if it was not in the window. */
  private long settleOne(long sequence, @Nullable Object receipt, @Nullable String nack, long now) {
    PendingPublish pending = channel.inFlight().remove(sequence);
    if (pending != null) {
      settle(pending, receipt, nack, now);
      settledPayloadBytes += pending.payloadBytes();
      return now - pending.sentNanos();
    }
    PendingPublish buffered = channel.outage().remove(sequence);
    if (buffered != null) {
      settle(buffered, receipt, nack, now);
    }
    return 0;
  }

  private void settle(
      PendingPublish pending, @Nullable Object receipt, @Nullable String nack, long now) {
    if (pending.decided()) { // its timeout has already expired
      ignored.count(/* confirm= */ nack == null);
      return;
    }
    PublishOutcome end;
    if (pending.returned() != null) {
      end = pending.returned();
    } else if (nack == null) {
      end = receipt == null ? CONFIRMED : new Confirmed(receipt);
      context.latency().recordConfirmTime(now - pending.sentNanos());
    } else {
      end = new Nacked(pending.message(), nack);
      context.throttling().checkForLimit(nack);
    }
    decider.attemptEnded(pending, end, now);
  }

  /** Compares the window with its oldest number, size and bytes before the confirms or nacks. */
  private void recordProgress(
      long oldest, int open, long openBytes, double latencyNanos, long now) {
    InFlightWindow<PendingPublish> inFlight = channel.inFlight();
    channel.setResponded(true);
    if (inFlight.oldest() != oldest) {
      channel.setAdvancedNanos(now);
    }
    window.adapt(
        channel,
        now,
        open - inFlight.size(),
        openBytes - inFlight.bytes(),
        settledPayloadBytes,
        latencyNanos);
    settledPayloadBytes = 0;
  }

  /** Notes the return. The message stays in the window, because a confirm follows. */
  public void returned(long sequence, String detail) {
    channel.setResponded(true);
    PendingPublish pending = channel.inFlight().get(sequence);
    if (pending != null) {
      pending.setReturned(new Returned(pending.message(), detail));
    }
  }

  public void notSent(long sequence, PublishLink.Unsent why, String detail) {
    Reason reason =
        switch (why) {
          case TOO_LARGE -> Reason.TOO_LARGE;
          case INVALID -> Reason.INVALID;
          case NO_ROOM -> Reason.QUEUE_FULL;
        };
    endWithoutConfirm(
        sequence,
        detail,
        pending -> {
          String size =
              reason == Reason.TOO_LARGE ? "; " + MessageBytes.describe(pending.message()) : "";
          return new NotSent(pending.message(), reason, detail + size);
        });
  }

  public void outcomeUnknown(long sequence, String detail) {
    endWithoutConfirm(
        sequence, detail, pending -> pending.outcomeWithoutConfirm(Reason.CONNECTION_LOST, detail));
  }

  /** Removes a message that the broker will not confirm, and ends its attempt with a result. */
  private void endWithoutConfirm(
      long sequence, String detail, Function<PendingPublish, PublishOutcome> result) {
    InFlightWindow<PendingPublish> inFlight = channel.inFlight();
    PendingPublish pending =
        inFlight.get(sequence) == null
            ? channel.outage().remove(sequence)
            : inFlight.remove(sequence);
    if (pending != null && !pending.decided()) { // otherwise its timeout has already expired
      context.throttling().checkForLimit(detail);
      decider.attemptEnded(pending, result.apply(pending), System.nanoTime());
    }
  }
}
