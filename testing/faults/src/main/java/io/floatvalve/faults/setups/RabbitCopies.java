package io.floatvalve.faults.setups;

import io.floatvalve.testkit.AmqpTap;
import io.floatvalve.testkit.FaultProxy;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;

/**
 * Reads from the frames of one channel which messages the broker has stored in a queue, or refused.
 */
final class RabbitCopies {
  private record Copy(int number, long sentNanos) {}

  private final String queue;
  private final String answer;
  private final Map<Integer, Long> newest;
  private final NavigableMap<Long, Copy> unconfirmed = new TreeMap<>();
  private long sequence;
  private boolean toQueue;

  private RabbitCopies(String queue, String answer, Map<Integer, Long> newest) {
    this.queue = queue;
    this.answer = answer;
    this.newest = newest;
  }

  /** Returns when the newest copy of each message was sent that was confirmed and not returned. */
  static Map<Integer, Long> storedIn(String queue, List<AmqpTap.Event> frames) {
    return answeredWith("basic.ack", queue, frames);
  }

  /** Returns when the newest copy of each message was sent that the broker nacked. */
  static Map<Integer, Long> refusedBy(String queue, List<AmqpTap.Event> frames) {
    return answeredWith("basic.nack", queue, frames);
  }

  private static Map<Integer, Long> answeredWith(
      String answer, String queue, List<AmqpTap.Event> frames) {
    Map<Integer, Long> newest = new HashMap<>();
    Map<List<Integer>, RabbitCopies> channels = new HashMap<>();
    for (AmqpTap.Event frame : frames) {
      List<Integer> id = List.of(frame.connection(), frame.channel());
      if (frame.is("channel.open")) {
        channels.remove(id);
      }
      channels.computeIfAbsent(id, key -> new RabbitCopies(queue, answer, newest)).read(frame);
    }
    return newest;
  }

  /** Returns when the first copy was sent, confirmed or not, or {@code Long.MAX_VALUE}. */
  static long firstSentTo(String queue, List<AmqpTap.Event> frames) {
    return frames.stream()
        .filter(frame -> frame.is("basic.publish"))
        .filter(frame -> queue.equals(frame.arguments().get("routing-key")))
        .mapToLong(AmqpTap.Event::nanoTime)
        .min()
        .orElse(Long.MAX_VALUE);
  }

  private void read(AmqpTap.Event frame) {
    boolean fromBroker = frame.direction() != FaultProxy.Direction.TO_BROKER;
    if (frame.is("basic.publish")) {
      sequence++;
      toQueue = queue.equals(frame.arguments().get("routing-key"));
    } else if (frame.kind() == AmqpTap.Kind.HEADER) {
      String id = frame.properties().orElseThrow().getMessageId();
      if (id == null && !toQueue) {
        return; // the empty message with which a consumer counts crashes
      }
      int number = Integer.parseInt(id);
      if (fromBroker) {
        unconfirmed.values().removeIf(copy -> copy.number() == number);
      } else if (toQueue) {
        unconfirmed.put(sequence, new Copy(number, frame.nanoTime()));
      }
    } else if (fromBroker && (frame.is("basic.ack") || frame.is("basic.nack"))) {
      long tag = frame.deliveryTag().orElseThrow();
      Map<Long, Copy> answered = unconfirmed.subMap(frame.multiple() ? 0 : tag, true, tag, true);
      if (frame.is(answer)) {
        answered.values().forEach(copy -> newest.merge(copy.number(), copy.sentNanos(), Math::max));
      }
      answered.clear();
    }
  }
}
