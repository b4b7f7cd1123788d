package io.floatvalve.load.setups;

import io.floatvalve.testkit.AmqpTap;
import io.floatvalve.testkit.FaultProxy;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;

/** Reads from the frames of one channel which messages the broker has stored in a queue. */
final class RabbitCopies {
  private final String queue;
  private final Set<Integer> stored;
  private final NavigableMap<Long, Integer> unconfirmed = new TreeMap<>();
  private long sequence;
  private boolean toQueue;

  private RabbitCopies(String queue, Set<Integer> stored) {
    this.queue = queue;
    this.stored = stored;
  }

  /** Returns the numbers of the messages that were confirmed and not returned. */
  static Set<Integer> storedIn(String queue, List<AmqpTap.Event> frames) {
    Set<Integer> stored = new HashSet<>();
    Map<List<Integer>, RabbitCopies> channels = new HashMap<>();
    for (AmqpTap.Event frame : frames) {
      List<Integer> id = List.of(frame.connection(), frame.channel());
      if (frame.is("channel.open")) {
        channels.remove(id);
      }
      channels.computeIfAbsent(id, key -> new RabbitCopies(queue, stored)).read(frame);
    }
    return stored;
  }

  private void read(AmqpTap.Event frame) {
    boolean fromBroker = frame.direction() != FaultProxy.Direction.TO_BROKER;
    if (frame.is("basic.publish")) {
      sequence++;
      toQueue = queue.equals(frame.arguments().get("routing-key"));
    } else if (frame.kind() == AmqpTap.Kind.HEADER) {
      Integer number = Integer.valueOf(frame.properties().orElseThrow().getMessageId());
      if (fromBroker) {
        unconfirmed.values().remove(number);
      } else if (toQueue) {
        unconfirmed.put(sequence, number);
      }
    } else if (fromBroker && (frame.is("basic.ack") || frame.is("basic.nack"))) {
      long tag = frame.deliveryTag().orElseThrow();
      Map<Long, Integer> answered = unconfirmed.subMap(frame.multiple() ? 0 : tag, true, tag, true);
      if (frame.is("basic.ack")) {
        stored.addAll(answered.values());
      }
      answered.clear();
    }
  }
}
