package io.floatvalve.faults.setups;

import io.floatvalve.faults.setups.Interruptions.Kind;
import io.floatvalve.testkit.FaultProxy.Direction;
import io.floatvalve.testkit.PulsarFrame;
import io.floatvalve.testkit.PulsarFrame.Entry;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.MessageIdAdv;

/**
 * A message or one of its copies, as the broker has stored it.
 *
 * @param topic the name of the partition
 * @param index the position in the batch; 0 without a batch
 */
record PulsarStored(int number, String topic, Entry entry, int index, long publishedMillis) {
  /** What Floatvalve has last done with a stored message. */
  enum Fate {
    NOT_DELIVERED,
    /** It was delivered before a restart, the end of its instance or a lost connection. */
    INTERRUPTED,
    /** A paused or busy instance has released it. */
    PASSED_ON,
    /** A Failover consumer has released it when its role changed, to keep the order. */
    FAILED_OVER,
    /** An instance has released it without such a reason. */
    RETURNED,
    /** It was on its way when its consumer closed. */
    SENT_TO_A_CLOSED_CONSUMER,
    HELD,
    ACKNOWLEDGED
  }

  /** A consumer waits for its running calls before it releases messages. */
  private static final Duration RELEASE_DELAY = Duration.ofSeconds(2);

  /** Handlers do not count as stuck before this time. */
  private static final Duration MIN_BUSY = Duration.ofMillis(250);

  /** A consumer gives the broker 2 seconds to end a failover. */
  private static final Duration FAILOVER_DELAY = Duration.ofSeconds(4);

  private record ConsumerId(int connection, long id) {}

  static PulsarStored of(String topic, Message<?> message) {
    MessageIdAdv id = (MessageIdAdv) message.getMessageId();
    return new PulsarStored(
        Integer.parseInt(message.getProperty(PulsarOrder.NUMBER)),
        topic,
        new Entry(id.getLedgerId(), id.getEntryId()),
        Math.max(0, id.getBatchIndex()),
        message.getPublishTime());
  }

  boolean isAtOrBefore(Entry position) {
    return entry.ledger() == position.ledger()
        ? entry.entry() <= position.entry()
        : entry.ledger() < position.ledger();
  }

  /** Follows the message through the network traffic of Floatvalve. */
  Fate fateIn(List<PulsarFrame> frames, List<Interruptions> instances) {
    Fate fate = Fate.NOT_DELIVERED;
    ConsumerId consumer = new ConsumerId(-1, -1);
    int holder = -1;
    Set<ConsumerId> closed = new HashSet<>();
    for (PulsarFrame frame : frames) {
      int connection = frame.seen().connection();
      boolean fromHolder = fate == Fate.HELD && Fleet.instanceOf(connection) == holder;
      if (frame instanceof PulsarFrame.Ack ack && ack.includes(entry, index)) {
        return Fate.ACKNOWLEDGED;
      } else if (frame instanceof PulsarFrame.Message sent && sent.entry().equals(entry)) {
        consumer = new ConsumerId(connection, sent.consumer());
        holder = Fleet.instanceOf(connection);
        fate = closed.contains(consumer) ? Fate.SENT_TO_A_CLOSED_CONSUMER : Fate.HELD;
      } else if (fromHolder && isReturnedBy(frame, consumer.id())) {
        fate =
            followsFailover(frame, frames)
                ? Fate.FAILED_OVER
                : releasedAt(frame, instances.get(holder));
      } else if (frame instanceof PulsarFrame.CloseConsumer close
          && close.seen().direction() == Direction.TO_BROKER) {
        ConsumerId ended = new ConsumerId(connection, close.consumer());
        closed.add(ended);
        fate =
            fromHolder && ended.equals(consumer) ? releasedAt(frame, instances.get(holder)) : fate;
      } else if (frame instanceof PulsarFrame.Subscribe again) {
        closed.remove(new ConsumerId(connection, again.consumer()));
        fate = fromHolder && again.topic().equals(topic) ? Fate.INTERRUPTED : fate;
      }
    }
    return fate;
  }

  private static Fate releasedAt(PulsarFrame frame, Interruptions own) {
    long nanos = frame.seen().nanos();
    if (own.count(nanos, nanos, Kind.RESTART) > 0) {
      return Fate.INTERRUPTED;
    }
    long since = nanos - RELEASE_DELAY.toNanos();
    boolean busy = own.nanosWithin(since, nanos, Kind.BUSY) >= MIN_BUSY.toNanos();
    return busy || own.count(since, nanos, Kind.PAUSE) > 0 ? Fate.PASSED_ON : Fate.RETURNED;
  }

  /** Returns whether the broker has just told this connection of a new active consumer. */
  private static boolean followsFailover(PulsarFrame request, List<PulsarFrame> frames) {
    return frames.stream()
        .filter(
            frame ->
                frame instanceof PulsarFrame.Other other
                    && other.name().equals("ACTIVE_CONSUMER_CHANGE"))
        .filter(change -> change.seen().connection() == request.seen().connection())
        .mapToLong(change -> request.seen().nanos() - change.seen().nanos())
        .anyMatch(age -> age >= 0 && age < FAILOVER_DELAY.toNanos());
  }

  private boolean isReturnedBy(PulsarFrame frame, long consumer) {
    return frame instanceof PulsarFrame.RedeliverUnacknowledged request
        && request.consumer() == consumer
        && (request.entries().isEmpty() || request.entries().contains(entry));
  }
}
