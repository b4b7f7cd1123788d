package io.floatvalve;

import io.floatvalve.internal.rate.EvenRateLimit;
import java.time.Duration;

/**
 * A rate limit that distributes messages evenly over time. Publishers and consumers that use the
 * same object share the limit.
 */
public interface RateLimit {
  /**
   * Limits the number of messages.
   *
   * @param messages from 1 to 1,000,000,000
   */
  static RateLimit messagesPerSecond(long messages) {
    return new BasicRateLimit(EvenRateLimit.ofMessages(messages));
  }

  /**
   * Limits the number of messages in a period, such as 100 a minute or 1,000 an hour. They are
   * spread evenly: 100 a minute are one message every 600 ms, also after a pause.
   *
   * <p>With fewer than 4 messages a minute, a publisher needs a {@link PublisherBuilder#timeout},
   * which says how long a message may wait. With fewer than 20 an hour, a consumer needs a {@link
   * ConsumerBuilder#prefetch}, usually of 1. Without these, they throw when they are opened. If
   * several share the limit, the share of each counts.
   *
   * @param count from 1 to 1,000,000,000
   * @param per from 1 second to 24 hours
   * @since 0.7.0
   */
  static RateLimit messages(long count, Duration per) {
    return new BasicRateLimit(EvenRateLimit.ofMessages(count, per));
  }

  /**
   * Limits the payload bytes. A message that is larger than the limit waits for several seconds, so
   * that the average rate stays within the limit. A publisher does not send a message that would
   * wait longer than its timeout.
   *
   * @param bytes from 1 to 1,000,000,000
   */
  static RateLimit bytesPerSecond(long bytes) {
    return new BasicRateLimit(EvenRateLimit.ofBytes(bytes));
  }

  /** Returns a rate limit that allows this rate for each partition of a Pulsar topic. */
  RateLimit perPartition();
}
