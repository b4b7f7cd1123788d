package io.floatvalve;

import org.HdrHistogram.Histogram;

/**
 * The latencies of a publisher or consumer since it was opened. {@code toString} returns them as a
 * table. The error of a value is at most 1 % or 1 µs. A latency above 30 days counts as 30 days.
 *
 * <p>{@code TRANSIT} and {@code END_TO_END} are up to 1 ms too long, because a timestamp has only
 * whole milliseconds.
 */
public interface Latency {
  /** The stages of publishing and consuming that are measured. */
  enum Stage {
    /** From the call of {@code publish} to the outcome, including retries. */
    PUBLISH,
    /** How long a message waits in the send queue. */
    SEND_QUEUE,
    /** From sending a message to the broker's confirm. */
    CONFIRM,
    /**
     * From publishing a message to its arrival at the consumer, without retries. If the publisher
     * runs on another machine, the difference between the two clocks distorts this value. On
     * RabbitMQ, it is measured only for messages that were published with Floatvalve.
     */
    TRANSIT,
    /** How long a prefetched message waits for its first attempt. */
    PREFETCH,
    /** How long each attempt occupies its handler. */
    HANDLER,
    /**
     * From publishing a message to the end of its last attempt, so it includes the delays of
     * retries. A message that is dead-lettered or discarded counts too. See {@link #TRANSIT} about
     * clocks.
     */
    END_TO_END
  }

  /** Returns a copy of the histogram. Its values are in nanoseconds. */
  Histogram histogram(Stage stage);

  /**
   * Returns the latencies that were measured after {@code earlier}, a previous result of {@code
   * latency()}.
   */
  Latency since(Latency earlier);
}
