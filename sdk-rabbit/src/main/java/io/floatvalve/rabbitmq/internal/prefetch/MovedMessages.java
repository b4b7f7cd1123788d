package io.floatvalve.rabbitmq.internal.prefetch;

import io.floatvalve.rabbitmq.internal.message.DeliveryTracker;
import io.floatvalve.rabbitmq.internal.message.ReceivedMessage;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Moves the unacknowledged messages of a channel to its next consumer tag, on RabbitMQ 4.3. It
 * requeues them, and recognises them by their content when they come back. The handlers continue
 * with the originals, and notice nothing. On that version, a nack does not count against the
 * delivery limit.
 *
 * <p>Guarded by the lock of the subscription.
 */
final class MovedMessages {
  private static final long EXPECTED_NANOS = 10_000_000_000L;
  private static final long REMEMBERED_NANOS = 600_000_000_000L; // an expired message never returns

  private final ChannelParts parts;
  private final Map<Object, ArrayDeque<ReceivedMessage>> away = new HashMap<>();
  private long lastNanos; // when a message was last moved or came back
  private boolean expected;

  MovedMessages(ChannelParts parts) {
    this.parts = parts;
  }

  private Stream<ReceivedMessage> held() {
    return parts.deliveries().all().stream().map(ReceivedMessage.class::cast);
  }

  private long requeues(ReceivedMessage message) {
    return parts.queue().requeuesOf(message) + message.moves();
  }

  /** {@link RequeuedMessages} explains this order. */
  private List<ReceivedMessage> oldestFirst() {
    return held().sorted(Comparator.comparingLong(this::requeues).reversed()).toList();
  }

  /**
   * Returns whether the queue would requeue the messages of the channel in their original order.
   */
  boolean areInOrder() {
    return oldestFirst().equals(held().toList());
  }

  /**
   * Adds the nacks to {@code commands}, which the caller must send. Without sorting, one for each
   * tag is enough.
   */
  void moveAll(DeliveryTracker.Commands commands, boolean sorts) {
    if (System.nanoTime() - lastNanos > REMEMBERED_NANOS) {
      away.clear();
    }
    List<ReceivedMessage> messages = sorts ? oldestFirst() : held().toList();
    for (ReceivedMessage each : messages) {
      away.computeIfAbsent(
              List.of(each.fingerprint(), requeues(each) + 1), any -> new ArrayDeque<>(1))
          .add(each);
    }
    parts.deliveries().move(messages, commands);
    lastNanos = System.nanoTime();
    expected = true;
  }

  /** Returns whether the message is a moved one, whose original is now tracked in its place. */
  boolean recognise(ReceivedMessage message) {
    if (away.isEmpty() || !message.redelivered()) {
      return false;
    }
    Object content = List.of(message.fingerprint(), requeues(message));
    ArrayDeque<ReceivedMessage> same = away.get(content);
    if (same == null) {
      return false;
    }
    parts.deliveries().continueAs(same.remove(), message);
    if (same.isEmpty()) {
      away.remove(content);
    }
    lastNanos = System.nanoTime();
    return true;
  }

  boolean areAllBack() {
    return away.isEmpty();
  }

  /** Records that a later message has arrived. The missing ones have expired, or are delayed. */
  void stopExpecting() {
    expected = false;
  }

  /** Returns whether moved messages are still on their way back. */
  boolean areExpected() {
    return expected && !away.isEmpty() && nanosLeft() > 0;
  }

  /** Returns how long the missing messages are still expected if none of them arrives. */
  long nanosLeft() {
    return lastNanos + EXPECTED_NANOS - System.nanoTime();
  }
}
