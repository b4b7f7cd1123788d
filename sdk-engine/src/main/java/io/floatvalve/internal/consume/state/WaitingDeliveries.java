package io.floatvalve.internal.consume.state;

import io.floatvalve.internal.consume.state.UnsettledDeliveries.Stage;
import org.jspecify.annotations.Nullable;

/**
 * Tells why the messages that a consumer has polled wait for a handler: for their batch to fill,
 * for their key, a retry or a confirm, or for memory. It holds the one message that waits for
 * memory, which is not yet among the {@link UnsettledDeliveries}.
 *
 * <p>Guarded by the consumer's lock.
 */
public final class WaitingDeliveries {
  private final ConsumerSettings settings;
  private final UnsettledDeliveries unsettled;
  private final OpenBatch batch;
  private @Nullable InboundDelivery overLimit;

  WaitingDeliveries(ConsumerSettings settings, UnsettledDeliveries unsettled, OpenBatch batch) {
    this.settings = settings;
    this.unsettled = unsettled;
    this.batch = batch;
  }

  /** Returns how many polled messages wait for a handler. */
  public int count() {
    return unsettled.count(Stage.WAITING) + (overLimit == null ? 0 : 1);
  }

  public int inOpenBatch() {
    return batch.messages().size();
  }

  /** Returns how many messages wait only for their batch to fill, and not because of an outage. */
  public int collected(long now) {
    return batch.isDue(now) || batch.hasOutageFailure() ? 0 : inOpenBatch();
  }

  /** Returns how many polled messages wait for their key, a delay, a retry or a confirm. */
  public int blocked() {
    return Math.max(0, unsettled.count(Stage.WAITING) - unsettled.ready() - inOpenBatch())
        + unsettled.count(Stage.EARLY)
        + unsettled.failed()
        + blockedByConfirms();
  }

  /** See {@link HandlerTraits#reportsItsOutput}. */
  public int blockedByConfirms() {
    return settings.handler().reportsItsOutput() ? 0 : unsettled.count(Stage.CONFIRMING);
  }

  /** Returns the polled message that does not fit into {@code memoryLimit} yet, or null. */
  public @Nullable InboundDelivery overLimit() {
    return overLimit;
  }

  public void setOverLimit(@Nullable InboundDelivery d) {
    overLimit = d;
  }
}
