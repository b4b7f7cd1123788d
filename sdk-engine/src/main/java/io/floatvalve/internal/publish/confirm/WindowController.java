package io.floatvalve.internal.publish.confirm;

import io.floatvalve.internal.flow.ConfirmWindow;
import io.floatvalve.internal.flow.InFlightWindow;
import io.floatvalve.internal.health.RateMonitor;
import io.floatvalve.internal.publish.admit.DelayCause;
import io.floatvalve.internal.publish.admit.SendQueueAdmission;
import io.floatvalve.internal.publish.message.PendingPublish;
import io.floatvalve.internal.publish.state.PublisherChannel;
import io.floatvalve.internal.publish.state.PublisherContext;

/**
 * Passes what confirms and nacks show about the broker to the {@link ConfirmWindow}, which limits
 * how many messages may be unconfirmed, and to the {@link RateMonitor}. It then wakes the callers
 * for whom there is space again. Guarded by the publisher's lock.
 */
public final class WindowController {
  private final PublisherContext context;
  private final DelayCause delayCause;
  private final SendQueueAdmission admission;

  public WindowController(
      PublisherContext context, DelayCause delayCause, SendQueueAdmission admission) {
    this.context = context;
    this.delayCause = delayCause;
    this.admission = admission;
  }

  /**
   * Adapts the limit on unconfirmed messages after confirms or nacks.
   *
   * @param settled how many messages the broker has confirmed or nacked
   * @param bytes the size of their payloads and headers
   * @param payloadBytes the part of it that a rate limit counts
   * @param latencyNanos the sum of their latencies
   */
  void adapt(
      PublisherChannel channel,
      long now,
      int settled,
      long bytes,
      long payloadBytes,
      double latencyNanos) {
    assert context.lock().isHeld();
    if (settled == 0) {
      return;
    }
    ConfirmWindow window = channel.window();
    InFlightWindow<PendingPublish> inFlight = channel.inFlight();
    long meanNanos = (long) (latencyNanos / settled);
    boolean wasFull = !window.maySend(inFlight.size() + settled, inFlight.bytes() + bytes);
    boolean waiting = admission.hasBacklog(wasFull);
    boolean ownLimit =
        window.size() == context.settings().maxInFlight() && window.isPrompt(meanNanos);
    window.record(now, settled, bytes, meanNanos, waiting);
    context
        .throttling()
        .passed(now, settled, payloadBytes, delayCause.hasMessageToSend() && !ownLimit);
    admission.wakeIfHalfEmpty();
  }
}
