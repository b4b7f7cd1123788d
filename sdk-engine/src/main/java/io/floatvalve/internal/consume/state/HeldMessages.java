package io.floatvalve.internal.consume.state;

/**
 * The messages that a consumer has polled, and the places where they wait. All four are guarded by
 * the consumer's lock, and call no part of the consumer.
 */
public record HeldMessages(
    UnsettledDeliveries unsettled, KeyOrder keys, OpenBatch batch, WaitingDeliveries waiting) {

  public static HeldMessages none(ConsumerContext context) {
    ConsumerSettings settings = context.settings();
    var unsettled = new UnsettledDeliveries(context.state()::isLocked);
    var batch = new OpenBatch(settings.batchSize(), settings.batchWait());
    var waiting = new WaitingDeliveries(settings, unsettled, batch);
    return new HeldMessages(unsettled, new KeyOrder(), batch, waiting);
  }
}
