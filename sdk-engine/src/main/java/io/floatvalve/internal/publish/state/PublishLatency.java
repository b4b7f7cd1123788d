package io.floatvalve.internal.publish.state;

import io.floatvalve.internal.latency.LatencyRecorder;
import io.floatvalve.internal.latency.LatencySnapshot;
import io.floatvalve.internal.latency.LatencyView;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Records the three latencies of a publisher that {@link io.floatvalve.Latency} and the metrics
 * show: the time in the send queue, the time from sending to the confirm, and the total time from
 * the call of {@code publish} to the confirm. If the caller passes an earlier intended publish
 * time, the total time begins there. Recording needs the publisher's lock.
 */
public final class PublishLatency {
  private final ReentrantLock lock;
  private final LatencyRecorder queuedSent;
  private final LatencyRecorder sentConfirmed;
  private final LatencyRecorder dueConfirmed;
  private final LatencyRecorder unconfirmed;
  private final LatencyRecorder returned;

  public PublishLatency(ReentrantLock lock) {
    this.lock = lock;
    queuedSent = new LatencyRecorder("queued-sent", lock);
    sentConfirmed = new LatencyRecorder("sent-confirmed", lock);
    dueConfirmed = new LatencyRecorder("due-confirmed", lock);
    unconfirmed = new LatencyRecorder(LatencyView.UNCONFIRMED, lock);
    returned = new LatencyRecorder(LatencyView.RETURNED, lock);
  }

  /** Records how long a message was in the send queue. */
  public void recordQueueTime(long nanos) {
    assert lock.isHeldByCurrentThread();
    queuedSent.record(nanos);
  }

  /** Records the time from sending a message to its confirm. */
  public void recordConfirmTime(long nanos) {
    assert lock.isHeldByCurrentThread();
    sentConfirmed.record(nanos);
  }

  /** Records the time from the intended publish time to the confirm. */
  public void recordPublishTime(long nanos) {
    assert lock.isHeldByCurrentThread();
    dueConfirmed.record(nanos);
  }

  /** Records the time until another outcome, so that a report can show these messages. */
  public void recordUnconfirmed(long nanos, boolean wasReturned) {
    assert lock.isHeldByCurrentThread();
    unconfirmed.record(Math.max(0, nanos));
    if (wasReturned) {
      returned.record(Math.max(0, nanos));
    }
  }

  public LatencySnapshot snapshot() {
    assert !lock.isHeldByCurrentThread();
    return LatencyRecorder.snapshot(
        List.of(queuedSent, sentConfirmed, dueConfirmed, unconfirmed, returned));
  }
}
