package io.floatvalve.internal.spi;

import java.time.Duration;

/**
 * The capabilities of a channel.
 *
 * @param resizable whether the channel follows each {@link ReceiveLink#setPrefetch} promptly
 * @param resizeEvery the minimum time from a change of the prefetch to a lower value
 * @param resizeBy the smallest change, as a share of the prefetch; from 0 to below 1
 * @param requeues whether single messages can be requeued. False if that would break the required
 *     order
 * @param copies whether {@link ReceiveLink#republish} works for retries. If not, messages wait in
 *     memory
 * @param note a restriction that the user should know, such as why the prefetch is fixed; or empty
 * @param longestDelay the longest delay of a republished retry. For longer delays, the message
 *     waits in memory
 * @param limitsDeliveries whether the broker may drop or dead-letter a message after too many
 *     deliveries, as a quorum queue of RabbitMQ does. If so, the engine starts with a limit of one
 *     unacknowledged message. If that message makes the process crash, the broker does not count a
 *     delivery of other messages
 * @param singleActive whether the queue is known to have a single active consumer
 */
public record Traits(
    boolean resizable,
    Duration resizeEvery,
    double resizeBy,
    boolean requeues,
    boolean copies,
    String note,
    Duration longestDelay,
    boolean limitsDeliveries,
    boolean singleActive) {
  /** Describes a channel without a delivery limit or a single active consumer. */
  public Traits(
      boolean resizable,
      Duration resizeEvery,
      double resizeBy,
      boolean requeues,
      boolean copies,
      String note) {
    this(
        resizable, resizeEvery, resizeBy, requeues, copies, note, Duration.ofDays(1), false, false);
  }
}
