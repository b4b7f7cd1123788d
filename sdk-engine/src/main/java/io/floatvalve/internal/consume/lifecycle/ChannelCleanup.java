package io.floatvalve.internal.consume.lifecycle;

import io.floatvalve.internal.consume.receive.EarlierAttempts;
import io.floatvalve.internal.consume.receive.MessageSelector;
import io.floatvalve.internal.consume.settle.Acknowledger;
import io.floatvalve.internal.consume.settle.DeliverySettler;
import io.floatvalve.internal.consume.state.ConsumerChannel;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.HeldMessages;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.UnsettledDeliveries;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Outcome;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Stage;
import io.floatvalve.internal.consume.statistics.ConsumerStatistics;
import io.floatvalve.internal.spi.Received;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Gives up the messages that a consumer holds when its channel ends. Before the channel is closed,
 * it requeues those that no handler has started. Afterwards, it forgets all the others, and the
 * broker redelivers them. {@link EarlierAttempts} keeps their attempt counts.
 */
public final class ChannelCleanup {
  private final ConsumerSettings settings;
  private final ConsumerState state;
  private final UnsettledDeliveries unsettled;
  private final EarlierAttempts earlierAttempts;
  private final ConsumerStatistics statistics;
  private final Acknowledger acknowledger;
  private final DeliverySettler settler;
  private final MessageSelector selector;

  public ChannelCleanup(
      ConsumerContext context,
      HeldMessages held,
      EarlierAttempts earlierAttempts,
      ConsumerStatistics statistics,
      Acknowledger acknowledger,
      DeliverySettler settler,
      MessageSelector selector) {
    this.settings = context.settings();
    this.state = context.state();
    this.unsettled = held.unsettled();
    this.earlierAttempts = earlierAttempts;
    this.statistics = statistics;
    this.acknowledger = acknowledger;
    this.settler = settler;
    this.selector = selector;
  }

  /** Cancels the consumer, and requeues the messages that no handler has started. */
  void stopDeliveries(@Nullable ConsumerChannel channel, Duration timeout) {
    if (channel != null && !channel.isLost()) {
      channel.link().stop(timeout);
    }
    requeueWaiting();
  }

  private void requeueWaiting() {
    List<InboundDelivery> waiting = new ArrayList<>();
    ConsumerChannel channel;
    state.lock();
    try {
      channel = state.channel();
      selector.close();
      for (InboundDelivery d = unsettled.oldest(); d != null; d = d.next()) {
        // If a message is being published as a retry or dead letter, tryDecide returns false, and
        // the message is not requeued.
        boolean inHandler = d.inHandler() || d.stage() == Stage.HANDLING;
        if (!inHandler && d.tryDecide()) {
          waiting.add(d);
        }
      }
    } finally {
      state.unlock();
    }
    if (channel == null || channel.isLost()) {
      return;
    }
    if (!waiting.isEmpty()) {
      List<Received> messages = new ArrayList<>(waiting.size());
      waiting.forEach(each -> messages.add(each.received()));
      channel.link().requeue(messages);
    }
    int inClient = channel.link().traits().requeues() ? channel.link().requeueWaiting(0) : 0;
    statistics.countRequeued(inClient);
    state.runLocked(() -> waiting.forEach(each -> acknowledger.remove(each, Outcome.REQUEUED)));
  }

  /** Must be called when the consumer stops using a channel, and will open another one. */
  void channelEnded(ConsumerChannel ended, boolean timedOut) {
    assert state.isLocked();
    if (timedOut) {
      HungCalls.stopWaiting(unsettled, settings.concurrency(), ended.ageNanos());
    }
    earlierAttempts.remember(unsettled, System.nanoTime());
    forgetAll();
  }

  public void forgetAll() {
    assert state.isLocked();
    selector.clear();
    settler.settleAllAsLost();
  }
}
