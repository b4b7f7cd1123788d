package io.floatvalve.internal.consume.container;

import io.floatvalve.Delivery;
import io.floatvalve.internal.spi.Rejection;
import io.floatvalve.internal.spi.request.ReplyingDelivery;
import org.jspecify.annotations.Nullable;

/**
 * What Spring's listener container needs of a delivery, because it decides about failures itself.
 */
public interface ContainerDelivery {
  /** The handler of a consumer that feeds the container. */
  interface Handler<T> {
    void handle(Delivery<T> delivery, ContainerDelivery control) throws Exception;
  }

  interface Wait {
    void run() throws InterruptedException;
  }

  /**
   * Leaves the message to the broker when the handler has returned. The consumer's own settings for
   * outages, attempts and dead letters take precedence.
   */
  void reject(Rejection how, @Nullable Throwable cause);

  /**
   * Like {@link #reject}, for a message that Spring gives up although the application has not asked
   * for that. It becomes a dead letter if it would be lost otherwise.
   *
   * @param acknowledges whether Spring acknowledges the message, instead of rejecting it
   */
  void drop(boolean acknowledges, Throwable cause);

  /** Returns how many retries in memory have taken the place of a quorum queue's redeliveries. */
  int replacedRedeliveries();

  /** Runs a wait that precedes the listener's call. The {@code handlerTimeout} begins after it. */
  void awaitBeforeCall(Wait wait) throws InterruptedException;

  /** Lets the latency log count the failure of this call as one of decoding. */
  void markUndecodable();

  /**
   * Lets the acknowledgement or the reject wait until the broker has what the call has sent. The
   * next call starts meanwhile, also in an ordered consumer. Must be the handler's last step.
   */
  void settleAfter(ReplyingDelivery.Reply sent);

  /**
   * Closes the channel of this delivery in the background, so that all its unacknowledged messages
   * return in their order. Nothing more is settled on it. Any thread may call this at any time.
   */
  void closeChannel(String reason);

  /** Returns whether the channel has closed, so that the broker redelivers the message. */
  boolean isChannelLost();

  /** Returns whether the consumer dead-letters or discards a message that keeps failing. */
  boolean hasLastAttempt();

  /** Keeps the message in its place, without using an attempt. The consumer should be paused. */
  void postpone();

  /** Returns whether the consumer has {@code backOffOn}. */
  boolean waitsOutOutages();

  /** Returns whether the failure matches {@code backOffOn}. */
  boolean isOutage(Throwable failure);
}
