package io.floatvalve.rabbitmq.internal.deadletter;

import com.rabbitmq.client.Channel;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Requeues dead letters with a nack, which from RabbitMQ 4.3 on does not count towards the delivery
 * limit, whereas closing the channel would count. Most of them are messages that a reader has moved
 * to the end of a quorum queue, and has received again because of their priority.
 */
final class UncountedRequeues {
  /** Another reader can take the requeued messages before they are counted. */
  private static final long MAX_WAIT_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

  private final Map<Long, List<Long>> tagsByFetch = new LinkedHashMap<>();

  void add(long fetch, long tag) {
    tagsByFetch.computeIfAbsent(fetch, each -> new ArrayList<>()).add(tag);
  }

  /**
   * Each fetch gets its own transaction, because the broker would mix up their order. Waits for the
   * queue after each, because the channel would buffer further nacks.
   */
  void requeue(Channel channel, String queue) throws IOException {
    for (List<Long> tags : tagsByFetch.values()) {
      long expected = channel.messageCount(queue) + tags.size();
      for (long tag : tags) {
        channel.basicNack(tag, false, true);
      }
      channel.txCommit();
      long start = System.nanoTime();
      while (channel.messageCount(queue) < expected && System.nanoTime() - start < MAX_WAIT_NANOS) {
        LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(2));
      }
    }
    tagsByFetch.clear();
  }
}
