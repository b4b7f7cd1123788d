package io.floatvalve;

import java.time.Duration;

/**
 * Configures and opens a {@link Publisher}. Get a builder from {@link Messaging#publisher(String,
 * Codec)}. A setting throws {@link IllegalArgumentException} if its value is out of range. Not
 * thread-safe.
 */
public interface PublisherBuilder<T> {
  /** Sets the name for metrics and logs. Default: the destination. */
  PublisherBuilder<T> name(String name);

  /**
   * Sets the maximum time from the call of {@code publish} or {@code publishAsync} to the outcome,
   * from 1 ms to 1 day.
   *
   * <p>By default, {@code publish} has 30 s. A message of {@code publishAsync} waits for as long as
   * the broker confirms earlier ones, and gives up after 30 s without a confirm. For {@code
   * publishAll}, the timeout always counts from the last confirm.
   */
  PublisherBuilder<T> timeout(Duration timeout);

  /**
   * Sets whether to publish a message again after a nack or a lost connection. This can create
   * duplicates. Default: false.
   */
  PublisherBuilder<T> resendUnconfirmed(boolean resend);

  /**
   * Sets one or more rate limits, such as one for the cluster and one for the topic. All of them
   * apply.
   *
   * <p>A message with more bytes than a limit allows in a whole timeout could never be sent in
   * time, so it is {@code NotSent(TOO_LARGE)} at once.
   */
  PublisherBuilder<T> rateLimit(RateLimit... limits);

  /**
   * Sets the maximum number of unconfirmed messages, from 1 to 1,048,576. Up to this maximum, the
   * publisher adapts the number to the rate at which the broker confirms. Default: 10,000.
   */
  PublisherBuilder<T> maxInFlight(int messages);

  /**
   * Limits the payload bytes of all messages in the send queue and all unconfirmed messages, from 1
   * byte to 1 TiB. Default: 64 MiB, as long as all publishers with this default stay within a
   * quarter of the heap, or within three eighths if they never block.
   *
   * <p>With a limit of only a few MiB, large messages can time out beside many small ones. Raise
   * the limit then, or give the large messages their own publisher.
   */
  PublisherBuilder<T> memoryLimit(long bytes);

  /**
   * Sets whether {@code publish} blocks while the send queue is full. If false, the outcome is
   * {@code NotSent(QUEUE_FULL)}. Default: true.
   *
   * <p>A caller can stay blocked beyond the timeout while the broker makes progress. To protect the
   * heap, it still gets {@code NotSent} after the timeout if more than 10,000 callers are blocked,
   * or more than 16 whose messages take over an eighth of the heap. If they take over half of the
   * heap, it waits only for half the timeout. Each blocked virtual thread also keeps its stack on
   * the heap, so limit their number in a small heap.
   */
  PublisherBuilder<T> blockIfQueueFull(boolean block);

  /**
   * Sets whether messages fail at once during an outage, so that it cannot block all threads of a
   * web server. Use it with a short {@link #timeout}, such as 2 s. Default: false.
   *
   * <p>Once the broker has answered nothing for a whole {@code timeout} while a message waited, a
   * new message waits only if no other one does. All others are {@code NotSent} at once, until the
   * broker answers again. Idle time, a {@link #rateLimit}, and an unavailable partition beside
   * working ones do not count.
   *
   * <p>Messages that are already queued or sent keep their timeouts, and {@code publishAll} waits
   * at most for its first message. A rejected message has the same reason as after a timeout, such
   * as {@code NO_CONNECTION}, and its {@code detail()} names {@code failFast}.
   *
   * @since 0.5.0
   */
  default PublisherBuilder<T> failFast(boolean failFast) {
    throw new UnsupportedOperationException("failFast");
  }

  /**
   * Opens the publisher. If the broker is unreachable, this method returns after at most 5 seconds,
   * and the publisher connects later. Throws {@link MessagingException} if the broker rejects the
   * publisher, for example because a permission is missing.
   */
  Publisher<T> open();
}
