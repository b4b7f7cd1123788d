package io.floatvalve.internal.consume.receive;

import io.floatvalve.internal.consume.limits.PrefetchController;
import io.floatvalve.internal.consume.settle.ConfirmWaits;
import io.floatvalve.internal.consume.settle.DeliverySettler;
import io.floatvalve.internal.consume.settle.LocalRetries;
import io.floatvalve.internal.consume.state.ConsumerChannel;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.HeldMessages;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.RepublishWindow;
import io.floatvalve.internal.consume.state.UnsettledDeliveries;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Stage;
import io.floatvalve.internal.consume.state.WaitingDeliveries;
import io.floatvalve.internal.consume.statistics.ConsumerStatistics;
import io.floatvalve.internal.memory.ConsumerMemory;
import io.floatvalve.internal.spi.ReceiveLink;
import io.floatvalve.internal.spi.Received;
import io.floatvalve.internal.spi.Turn;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Takes the next message from the channel, and adds it to the {@link UnsettledDeliveries}, unless
 * the consumer already holds as much as it may:
 *
 * <ul>
 *   <li>Too many messages wait for their key, their retry, confirms, or a {@link RepublishWindow}.
 *   <li>The messages that wait for their key are enough for a minute at the rate limit.
 *   <li>The message does not fit into {@code memoryLimit}. A larger one is let in when it is the
 *       only one.
 * </ul>
 *
 * <p>Guarded by the consumer's lock.
 */
public final class ChannelPoller {
  /**
   * How often a full {@link RepublishWindow} is checked. It can stop being full without an event.
   */
  private static final long WINDOW_CHECK_NANOS = Duration.ofMillis(100).toNanos();

  private final ConsumerSettings settings;
  private final ConsumerState state;
  private final UnsettledDeliveries unsettled;
  private final WaitingDeliveries waiting;
  private final EarlierAttempts earlierAttempts;
  private final ConsumerMemory memory;
  private final PrefetchController prefetch;
  private final ConsumerStatistics statistics;
  private final LocalRetries retries;
  private final EarlyMessages early;
  private final ConfirmWaits confirms;
  private final DeliverySettler settler;
  private final OrderCheck order;
  private boolean atLimit; // whether a limit has prevented the last attempt to poll

  public ChannelPoller(
      ConsumerContext context,
      HeldMessages held,
      EarlierAttempts earlierAttempts,
      ConsumerMemory memory,
      PrefetchController prefetch,
      ConsumerStatistics statistics,
      LocalRetries retries,
      EarlyMessages early,
      ConfirmWaits confirms,
      DeliverySettler settler,
      OrderCheck order) {
    this.settings = context.settings();
    this.state = context.state();
    this.unsettled = held.unsettled();
    this.waiting = held.waiting();
    this.earlierAttempts = earlierAttempts;
    this.memory = memory;
    this.prefetch = prefetch;
    this.statistics = statistics;
    this.retries = retries;
    this.early = early;
    this.confirms = confirms;
    this.settler = settler;
    this.order = order;
  }

  /** Returns null if no message has arrived, or at a limit. */
  @Nullable InboundDelivery poll(Turn turn, long now) {
    assert state.isLocked();
    InboundDelivery next;
    do {
      next = pollWithinLimits(turn, now);
    } while (next != null && (retries.delayIfEarly(next, now) || early.holdBack(next)));
    return next;
  }

  private @Nullable InboundDelivery pollWithinLimits(Turn turn, long now) {
    ConsumerChannel channel = state.channel();
    if (channel == null || channel.isLost()) {
      return null;
    }
    atLimit = false;
    if (order.mustWaitForKeyFunction()) {
      return null;
    }
    if (channel.retries().isFull(now) || channel.deadLetters().isFull(now) || confirms.isFull()) {
      atLimit = true;
      state.wakeAt(now + WINDOW_CHECK_NANOS, now);
      return null;
    }
    InboundDelivery due = order.blocksAllMessages() ? null : early.pollDue(now);
    if (due != null) {
      return due;
    }
    if (settings.pulls()) {
      memory.recordPulled(unsettled.bytesInHandlers());
    }
    atLimit = !prefetch.mayPoll() || unsettled.bytes() >= memory.bytes();
    if (atLimit || order.blocksAllMessages()) {
      return null;
    }
    long wait = prefetch.nanosUntilPollIsUseful(now);
    if (wait > 0) {
      state.wakeAt(now + wait, now);
      return null;
    }
    InboundDelivery large = waiting.overLimit();
    InboundDelivery next = large == null ? pollFrom(channel, turn, now) : large;
    if (next == null) {
      return null;
    }
    if (unsettled.count(Stage.WAITING) + unsettled.count(Stage.HANDLING) > 0
        && unsettled.bytes() + next.size() > settings.memoryLimit().unscaled()) {
      // The message waits until enough other messages are settled. A message that is larger than
      // the limit waits until no other message is left.
      waiting.setOverLimit(next);
      atLimit = true;
      return null;
    }
    waiting.setOverLimit(null);
    unsettled.add(next, Stage.WAITING);
    return next;
  }

  private @Nullable InboundDelivery pollFrom(ConsumerChannel channel, Turn turn, long now) {
    ReceiveLink link = channel.link();
    Received received = link.poll(turn);
    if (received == null) {
      prefetch.handlerFoundNoMessage(now);
      return null;
    }
    int size = received.bytes();
    memory.record(size);
    int others = link.waiting();
    prefetch.received(received, size, others, now);
    statistics.countArrival(received);
    state.recordActivity();
    if (others > 0 || settings.handlerTimeout() != null) {
      state.hurryTimer(); // a lone message says nothing about the prefetch, and has no deadline
    }
    var earlier = earlierAttempts.remove(received, now);
    return new InboundDelivery(
        settler, channel, received, size, earlier.count(), earlier.outageOf(received), now);
  }

  public boolean stoppedAtLimit() {
    return atLimit;
  }

  /** Returns whether a limit of this consumer has kept the last free handler from a message. */
  public boolean isAtLimit() {
    return atLimit || !prefetch.canMoreArrive();
  }
}
