package io.floatvalve.load.setups;

import io.floatvalve.testkit.AmqpTap;
import io.floatvalve.testkit.FaultProxy;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;

/** Reads from the frames of an application how each delivery to it has ended. */
final class RabbitDeliveries {
  enum End {
    ACKNOWLEDGED,
    /** Floatvalve has requeued the message, or closed its channel, while the application ran. */
    REQUEUED,
    APPLICATION_CLOSED,
    CONSUMER_TIMEOUT,
    CONNECTION_CUT
  }

  private record Stored(String queue, String messageId) {}

  private record ChannelId(int connection, int channel) {}

  private static final class Sent {
    final long nanos;
    End end;

    Sent(long nanos, End end) {
      this.nanos = nanos;
      this.end = end;
    }
  }

  private final Interruptions interruptions;
  private final Map<Stored, List<Sent>> byMessage = new HashMap<>();
  private final Map<ChannelId, AmqpTap.Event> awaitingHeader = new HashMap<>();
  private final Map<ChannelId, NavigableMap<Long, Sent>> unacknowledged = new HashMap<>();
  private final Map<ChannelId, End> closed = new HashMap<>();

  RabbitDeliveries(List<AmqpTap.Event> frames, Interruptions interruptions) {
    this.interruptions = interruptions;
    frames.forEach(this::read);
  }

  /** Returns the ends of the deliveries of a message from a queue in a time, oldest first. */
  List<End> ends(String queue, int number, long afterNanos, long beforeNanos) {
    return byMessage.getOrDefault(new Stored(queue, Integer.toString(number)), List.of()).stream()
        .filter(sent -> sent.nanos > afterNanos && sent.nanos < beforeNanos)
        .map(sent -> sent.end)
        .toList();
  }

  static boolean isConsumerTimeout(AmqpTap.Event frame) {
    return frame.is("channel.close") && frame.arguments().toString().contains("timed out");
  }

  private void read(AmqpTap.Event frame) {
    ChannelId channel = new ChannelId(frame.connection(), frame.channel());
    boolean fromClient = frame.direction() == FaultProxy.Direction.TO_BROKER;
    if (frame.is("basic.deliver")) {
      awaitingHeader.put(channel, frame);
    } else if (frame.kind() == AmqpTap.Kind.HEADER && !fromClient) {
      delivered(channel, frame);
    } else if (frame.deliveryTag().isPresent() && fromClient) {
      long tag = frame.deliveryTag().orElseThrow();
      end(
          open(channel).subMap(frame.multiple() ? 0 : tag, true, tag, true),
          frame.is("basic.ack") ? End.ACKNOWLEDGED : requeue(frame));
    } else if (frame.is("channel.open")) {
      open(channel).clear();
      closed.remove(channel);
    } else if (frame.is("channel.close")) {
      close(channel, frame);
    } else if (frame.is("connection.close")) {
      List.copyOf(unacknowledged.keySet()).stream()
          .filter(each -> each.connection() == frame.connection())
          .forEach(each -> close(each, frame));
    }
  }

  private void delivered(ChannelId channel, AmqpTap.Event header) {
    AmqpTap.Event deliver = awaitingHeader.remove(channel);
    if (deliver == null) {
      return;
    }
    // All messages pass the default exchange, so the routing key is the queue.
    Stored message =
        new Stored(
            Objects.requireNonNull(deliver.arguments().get("routing-key")),
            header.properties().orElseThrow().getMessageId());
    long now = header.nanoTime();
    boolean cutFollows = interruptions.count(now, Long.MAX_VALUE, Interruptions.Kind.CUT) > 0;
    End withoutFrame = cutFollows ? End.CONNECTION_CUT : End.APPLICATION_CLOSED;
    Sent sent = new Sent(now, closed.getOrDefault(channel, withoutFrame));
    byMessage.computeIfAbsent(message, key -> new ArrayList<>()).add(sent);
    if (!closed.containsKey(channel)) {
      open(channel).put(deliver.deliveryTag().orElseThrow(), sent);
    }
  }

  private void close(ChannelId channel, AmqpTap.Event frame) {
    End end = isConsumerTimeout(frame) ? End.CONSUMER_TIMEOUT : requeue(frame);
    closed.putIfAbsent(channel, end);
    end(open(channel), end);
  }

  private End requeue(AmqpTap.Event frame) {
    return interruptions.count(frame.nanoTime(), frame.nanoTime(), Interruptions.Kind.RESTART) > 0
        ? End.APPLICATION_CLOSED
        : End.REQUEUED;
  }

  private NavigableMap<Long, Sent> open(ChannelId channel) {
    return unacknowledged.computeIfAbsent(channel, key -> new TreeMap<>());
  }

  private static void end(Map<Long, Sent> deliveries, End end) {
    deliveries.values().forEach(sent -> sent.end = end);
    deliveries.clear();
  }
}
