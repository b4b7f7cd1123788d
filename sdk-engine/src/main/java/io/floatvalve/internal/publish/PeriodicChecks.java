package io.floatvalve.internal.publish;

import io.floatvalve.Event;
import io.floatvalve.internal.health.Explanation;
import io.floatvalve.internal.health.FlowState;
import io.floatvalve.internal.health.PublisherStatus;
import io.floatvalve.internal.health.TextFormat;
import io.floatvalve.internal.publish.admit.DelayCause;
import io.floatvalve.internal.publish.admit.SendQueueAdmission;
import io.floatvalve.internal.publish.confirm.PublishTimeouts;
import io.floatvalve.internal.publish.diagnosis.PublisherHistory;
import io.floatvalve.internal.publish.diagnosis.PublisherStatusReader;
import io.floatvalve.internal.publish.send.ChannelMonitor;
import io.floatvalve.internal.publish.send.PublisherRecovery;
import io.floatvalve.internal.publish.send.SendLoop;
import io.floatvalve.internal.publish.state.FailFastRule;
import io.floatvalve.internal.publish.state.PublisherChannel;
import io.floatvalve.internal.publish.state.PublisherContext;
import java.time.Duration;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The work of the timer for one publisher. Under the lock, it lets each part do what depends on
 * time: delayed messages become ready, timeouts expire, and blocked callers are woken. Afterwards,
 * it reports what it has found, such as a stall or unconfirmed messages, and has a faulty channel
 * replaced.
 */
final class PeriodicChecks {
  private static final Logger LOG = LoggerFactory.getLogger(PeriodicChecks.class);

  private final PublisherContext context;
  private final FailFastRule failFast;
  private final PublisherHistory history;
  private final DelayCause delayCause;
  private final SendQueueAdmission admission;
  private final PublishTimeouts timeouts;
  private final SendLoop sending;
  private final PublisherRecovery recovery;
  private final ChannelMonitor monitor;
  private final PublisherStatusReader reader;

  PeriodicChecks(
      PublisherContext context,
      FailFastRule failFast,
      PublisherHistory history,
      DelayCause delayCause,
      SendQueueAdmission admission,
      PublishTimeouts timeouts,
      SendLoop sending,
      PublisherRecovery recovery,
      ChannelMonitor monitor,
      PublisherStatusReader reader) {
    this.context = context;
    this.failFast = failFast;
    this.history = history;
    this.delayCause = delayCause;
    this.admission = admission;
    this.timeouts = timeouts;
    this.sending = sending;
    this.recovery = recovery;
    this.monitor = monitor;
    this.reader = reader;
  }

  /**
   * Handles timeouts and delayed messages, and detects problems. The timer calls it every 20 ms
   * while it returns true.
   */
  boolean run(long now) {
    boolean hasWork;
    ChannelMonitor.Fault fault;
    List<Event> rateEvents;
    PublisherStatus status;
    String unconfirmed;
    String windowChange;
    context.lock().lock();
    try {
      context.queue().moveDelayedToFront(now);
      sending.rejectOutdatedResends();
      if (failFast.check(delayCause.isBroker(), now)) {
        admission.wakeAll();
      }
      timeouts.expireMessages(now);
      admission.wakeIfNotFull(now);
      sending.checkPartitionAgain();
      recovery.retryIfMessagesWait();
      PublisherChannel channel = context.channels().current();
      fault = monitor.findFault(now);
      rateEvents = context.throttling().tick(now);
      status = reader.status(now);
      unconfirmed = context.outcomes().report(now);
      windowChange =
          LOG.isDebugEnabled() && channel != null ? channel.window().describeChange() : null;
      hasWork =
          status.pending() + admission.waiters() > 0
              || context.channels().latest().outage().isActive()
              || context.outcomes().hasUnreported();
    } finally {
      context.lock().unlock();
    }
    if (windowChange != null) { // logged here, because the reader thread must not wait for the log
      LOG.debug("{}: {}", context.name(), windowChange);
    }
    rateEvents.forEach(context.events());
    if (unconfirmed != null) {
      context.report(Event.Type.NOT_CONFIRMED, unconfirmed);
    }
    Duration stalled = history.detectStall(status, context.threads().longestPause(now));
    if (!stalled.isZero()) {
      reportStall(stalled);
    }
    if (fault != null) {
      monitor.replaceChannel(fault);
    }
    return hasWork;
  }

  private void reportStall(Duration stalled) {
    Explanation explanation = reader.explain(); // check again: the broker may have responded
    if (explanation.state() == FlowState.STALLED || explanation.state() == FlowState.DISCONNECTED) {
      context.report(
          Event.Type.STALLED,
          "no message was confirmed for " + TextFormat.time(stalled) + "\n" + explanation.text());
    } else {
      history.reportStallLater();
    }
  }
}
