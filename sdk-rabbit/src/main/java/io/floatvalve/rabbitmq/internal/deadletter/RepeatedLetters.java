package io.floatvalve.rabbitmq.internal.deadletter;

import com.rabbitmq.client.Channel;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * The dead letters that a reader has moved to the end of a quorum queue, and has received again
 * because of their priority. From RabbitMQ 4.3 on, a nack requeues them without counting towards
 * the delivery limit, whereas closing the channel would count.
 */
final class RepeatedLetters {
  /** Another reader can take the requeued messages before they are counted. */
  private static final long MAX_WAIT_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

  private final List<Long> tags = new ArrayList<>();

  void add(StoredDeadLetter letter) {
    tags.add(letter.tag());
  }

  /** Waits for the queue after each batch, because the channel would buffer further nacks. */
  void requeue(Channel channel, String queue) throws IOException {
    // The first nack is sent alone, because a batch of acknowledgements may still be open.
    for (int from = 0, to = 1;
        from < tags.size();
        from = to, to += DeadLetterQueueReader.MAX_QUORUM_COMMANDS) {
      List<Long> batch = tags.subList(from, Math.min(to, tags.size()));
      long expected = channel.messageCount(queue) + batch.size();
      for (long tag : batch) {
        channel.basicNack(tag, false, true);
      }
      channel.txCommit();
      long start = System.nanoTime();
      while (channel.messageCount(queue) < expected && System.nanoTime() - start < MAX_WAIT_NANOS) {
        LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(2));
      }
    }
    tags.clear();
  }
}
