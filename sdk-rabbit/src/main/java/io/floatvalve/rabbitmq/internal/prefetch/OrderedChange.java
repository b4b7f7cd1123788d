package io.floatvalve.rabbitmq.internal.prefetch;

import io.floatvalve.rabbitmq.internal.delivery.ChannelConsumer;
import java.io.IOException;

/**
 * A way to change the prefetch that keeps the order of a quorum queue. {@link OrderedPrefetch}
 * calls these methods, with the lock unless a method says otherwise.
 */
interface OrderedChange {
  /** Returns whether the messages of the old prefetch would stay beside those of the new one. */
  boolean addsUp();

  /** Changes a full consumer whose acknowledgements are suspended. Called without the lock. */
  void change(ChannelConsumer consumer, int prefetch) throws IOException;

  /** The same for a lower prefetch, which may need further steps. Called without the lock. */
  void lowerTowards(ChannelConsumer consumer, int prefetch) throws IOException;

  /** Returns whether the prefetch is 1 only until the queue has another message. */
  default boolean isSteppingDown() {
    return false;
  }

  /** Continues what an earlier change has left to do. Returns true if no other one may begin. */
  default boolean continueEarlier(ChannelConsumer current, long now) {
    return false;
  }
}
