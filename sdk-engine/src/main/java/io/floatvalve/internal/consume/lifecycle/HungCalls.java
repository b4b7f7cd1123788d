package io.floatvalve.internal.consume.lifecycle;

import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.Redeliveries;
import io.floatvalve.internal.consume.state.UnsettledDeliveries;
import java.util.ArrayList;
import java.util.List;

/**
 * Keeps a call that never ends from stopping an unordered consumer. A redelivered message waits for
 * its earlier call, so that a long job does not run twice at once. Behind a hung call, it would
 * meet one consumer timeout after the other, until the consumer pauses before the delivery limit.
 *
 * <p>So it waits for at most one consumer timeout. With 30 minutes, a second call starts after an
 * hour, or from 30 minutes on if another message has caused the first timeout. That call can hang
 * too, so the message keeps waiting once half of the handlers hang.
 *
 * <p>Other redeliveries wait until the call ends: those from a queue without a timeout, as on
 * Pulsar, those from the retry queue, and those of an ordered consumer, which wait for their key.
 *
 * <p>Callers hold the consumer's lock.
 */
final class HungCalls {
  private HungCalls() {}

  /**
   * Must be called at a consumer timeout, before the waiting redeliveries are removed.
   *
   * @param channelNanos the age of the channel. If a redelivery has waited since its start, that is
   *     the broker's timeout, which a client cannot always read. A call hangs after half of it
   */
  static void stopWaiting(UnsettledDeliveries unsettled, int concurrency, long channelNanos) {
    long now = System.nanoTime();
    List<InboundDelivery> hung = new ArrayList<>();
    for (InboundDelivery d = unsettled.oldest(); d != null; d = d.next()) {
      if (d.inHandler() && now - d.startedNanos() > channelNanos / 2) {
        hung.add(d);
      }
    }
    // The messages of a batch have the same start.
    long calls = hung.stream().mapToLong(InboundDelivery::startedNanos).distinct().count();
    if (2 * calls < concurrency) {
      hung.forEach(Redeliveries::stopHoldingBack);
    }
  }
}
