package io.floatvalve.pulsar.internal.retry;

import io.floatvalve.Health;
import io.floatvalve.internal.base.TimeText;
import io.floatvalve.pulsar.internal.client.TopicNames;
import io.floatvalve.pulsar.internal.partition.PartitionConsumer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.MessageId;
import org.apache.pulsar.client.api.MessageIdAdv;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Remembers the retry topics in which the broker has deleted retries before they were due, usually
 * because of a message TTL. The consumer then keeps retries with long delays in memory, instead of
 * losing them too. This needs no access to the admin API. Thread-safe.
 *
 * <p>One {@link RetryDeletionDetector} for each partition finds the deletions. Only the latest
 * deletion of each topic is remembered, for one hour. During that time, this class reports the
 * finding {@code harmful-policy}, and a retry stays in memory unless its delay is shorter than the
 * time after which that deletion was noticed. For example, if a retry was found deleted 30 s after
 * it was sent, a retry with a delay of 60 s stays in memory, and one with 10 s still goes to the
 * topic.
 *
 * <p>If an operator clears the backlog of a retry topic, that looks like such a deletion too.
 */
final class DeletedRetries {
  private static final Logger LOG = LoggerFactory.getLogger(DeletedRetries.class);

  /** A deletion is forgotten, because an operator who clears a backlog once looks like a TTL. */
  private static final long REMEMBER_NANOS = TimeUnit.HOURS.toNanos(1);

  private record Deletion(Health.Finding finding, Duration age, long nanos) {
    boolean isRecent(long now) {
      return now - nanos < REMEMBER_NANOS;
    }
  }

  private final Map<String, RetryDeletionDetector> detectors =
      new ConcurrentHashMap<>(); // by partition
  private final Map<String, Deletion> deletions = new ConcurrentHashMap<>(); // by topic

  void watch(String topic, MessageId stored, Duration delay, long sentNanos) {
    if (stored instanceof MessageIdAdv id && id.getEntryId() >= 0) {
      int index = id.getPartitionIndex();
      detectors
          .computeIfAbsent(
              index < 0 ? topic : topic + "-partition-" + index, p -> new RetryDeletionDetector())
          .recordStored(id, delay, sentNanos);
    }
  }

  void forget(String topic) {
    detectors.keySet().removeIf(each -> TopicNames.withoutPartition(each).equals(topic));
    deletions.remove(topic);
  }

  /** Asks the broker about the partitions whose check is due. Does not wait. */
  @SuppressWarnings("FutureReturnValueIgnored") // the next check repeats what has failed
  void check(PartitionConsumer[] partitions, long now) {
    for (PartitionConsumer partition : partitions) {
      RetryDeletionDetector watch = detectors.get(partition.topic());
      if (watch != null && watch.startCheckIfDue(now)) {
        String topic = TopicNames.withoutPartition(partition.topic());
        partition
            .requests()
            .markDeletePosition()
            .thenApply(position -> watch.ageOfDeleted(position, System.nanoTime()))
            .thenAccept(deleted -> deleted.ifPresent(age -> report(topic, age)));
      }
    }
  }

  private void report(String topic, Duration age) {
    String problem =
        "the broker has deleted retries before they were due, within "
            + TimeText.of(Duration.ofSeconds(age.toSeconds() + 1));
    String advice =
        "unless somebody has cleared the backlog, set the message TTL of this topic to 0 and check"
            + " its backlog quota";
    Health.Finding finding = new Health.Finding("harmful-policy", topic, problem, advice);
    deletions.put(topic, new Deletion(finding, age, System.nanoTime()));
    LOG.warn("{}: {}; {}", topic, problem, advice);
  }

  /** Returns whether the broker has recently deleted a retry in less time than this delay. */
  boolean threatens(String topic, Duration delay, long now) {
    Deletion last = deletions.get(topic);
    return last != null && last.isRecent(now) && delay.compareTo(last.age()) >= 0;
  }

  List<Health.Finding> findings(long now) {
    return deletions.values().stream()
        .filter(each -> each.isRecent(now))
        .map(Deletion::finding)
        .toList();
  }
}
