package io.floatvalve.faults.setups;

import io.floatvalve.testkit.AmqpTap;
import io.floatvalve.testkit.FaultProxy;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** Reads from the frames of all instances how each delivery has ended. */
public final class RabbitDeliveries {
  enum End {
    ACKNOWLEDGED,
    /** Floatvalve has nacked the first delivery for the reason of {@link RabbitPassingOn}. */
    PASSED_ON,
    /**
     * The broker has cancelled a consumer, as 4.3 does at a timeout, and Floatvalve has closed its
     * channel.
     */
    CLOSED_AFTER_CANCEL,
    /** Any other requeue or close of a channel while the application ran. */
    REQUEUED,
    APPLICATION_CLOSED,
    CONSUMER_TIMEOUT,
    CONNECTION_CUT
  }

  record Stored(String queue, String messageId) {}

  private record ChannelId(int connection, int channel) {}

  private static final class Sent {
    final Stored message;
    final AmqpTap.Event deliver;
    End end;
    long endNanos = Long.MIN_VALUE; // unless a frame has ended it

    Sent(Stored message, AmqpTap.Event deliver, End end) {
      this.message = message;
      this.deliver = deliver;
      this.end = end;
    }

    boolean follows(Sent earlier) {
      return deliver.connection() == earlier.deliver.connection()
          && deliver.channel() == earlier.deliver.channel()
          && deliver.deliveryTag().orElseThrow() > earlier.deliver.deliveryTag().orElseThrow();
    }

    boolean wasHeldAt(long nanos) {
      return deliver.nanoTime() < nanos && nanos < endNanos;
    }

    boolean isFirst() {
      return !"true".equals(deliver.arguments().get("redelivered"));
    }
  }

  /** A restart makes a new process, which cannot know what the previous one has requeued. */
  private record Requeue(int instance, long restarts, Stored message) {}

  private final List<Interruptions> instances;
  private final Predicate<AmqpTap.Event> mayPassOn;
  private final List<Requeue> requeues = new ArrayList<>();
  private final Set<ChannelId> cancelledByBroker = new HashSet<>();
  private final Map<Stored, List<Sent>> byMessage = new HashMap<>();
  private final Map<ChannelId, AmqpTap.Event> awaitingHeader = new HashMap<>();
  private final Map<ChannelId, NavigableMap<Long, Sent>> unacknowledged = new HashMap<>();
  private final Map<ChannelId, End> closed = new HashMap<>();

  RabbitDeliveries(
      List<AmqpTap.Event> frames,
      List<Interruptions> instances,
      Predicate<AmqpTap.Event> mayPassOn) {
    this.mayPassOn = mayPassOn;
    this.instances = instances;
    frames.forEach(this::read);
  }

  /** Counts the unacknowledged messages of a single instance that was never interrupted. */
  public static int countKept(List<AmqpTap.Event> frames) {
    return new RabbitDeliveries(frames, List.of(new Interruptions()), nack -> false)
        .keptBy(0)
        .size();
  }

  /** Returns the ends of the deliveries of a message from a queue in a time, oldest first. */
  List<End> ends(String queue, int number, long afterNanos, long beforeNanos) {
    return byMessage.getOrDefault(new Stored(queue, Integer.toString(number)), List.of()).stream()
        .filter(
            sent -> sent.deliver.nanoTime() > afterNanos && sent.deliver.nanoTime() < beforeNanos)
        .map(sent -> sent.end)
        .toList();
  }

  /**
   * Returns whether a message never had a call, although its consumer began a later message and
   * then held it for another second.
   */
  boolean wasHeldBack(Stored message, Map<String, Long> firstCalls) {
    return !firstCalls.containsKey(message.messageId())
        && byMessage.getOrDefault(message, List.of()).stream()
            .filter(Sent::isFirst)
            .anyMatch(held -> wasOvertaken(held, firstCalls));
  }

  private boolean wasOvertaken(Sent held, Map<String, Long> firstCalls) {
    return byMessage.values().stream()
        .flatMap(List::stream)
        .filter(sent -> sent.follows(held))
        .anyMatch(
            later -> {
              Long call = firstCalls.get(later.message.messageId());
              return call != null
                  && later.wasHeldAt(call)
                  && held.wasHeldAt(call)
                  && held.wasHeldAt(call + TimeUnit.SECONDS.toNanos(1));
            });
  }

  /** Returns what an instance has neither acknowledged nor requeued. */
  List<Stored> keptBy(int instance) {
    return openIn(instance).map(sent -> sent.message).toList();
  }

  /**
   * Like {@link #keptBy}, without redelivered messages of the source: no instance requeues them.
   */
  List<Stored> keptSinceFirstDelivery(int instance) {
    return openIn(instance)
        .filter(sent -> !sent.message.queue().equals(RabbitSetup.SOURCE) || sent.isFirst())
        .map(sent -> sent.message)
        .toList();
  }

  private Stream<Sent> openIn(int instance) {
    return unacknowledged.values().stream()
        .flatMap(channel -> channel.values().stream())
        .filter(sent -> Fleet.instanceOf(sent.deliver.connection()) == instance);
  }

  int passedOn() {
    return (int)
        byMessage.values().stream()
            .flatMap(List::stream)
            .filter(sent -> sent.end == End.PASSED_ON)
            .count();
  }

  int requeued() {
    return requeues.size();
  }

  /** Returns the messages that one running instance has requeued more than once. */
  List<Stored> requeuedTwice() {
    Set<Requeue> seen = new HashSet<>();
    return requeues.stream().filter(each -> !seen.add(each)).map(Requeue::message).toList();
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
          frame.is("basic.ack") ? End.ACKNOWLEDGED : requeue(frame),
          frame);
    } else if (frame.is("basic.cancel") && !fromClient) {
      cancelledByBroker.add(channel);
    } else if (frame.is("channel.open")) {
      open(channel).clear();
      closed.remove(channel);
      cancelledByBroker.remove(channel);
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
    boolean cutFollows = of(header).count(now, Long.MAX_VALUE, Interruptions.Kind.CUT) > 0;
    End withoutFrame = cutFollows ? End.CONNECTION_CUT : End.APPLICATION_CLOSED;
    Sent sent = new Sent(message, deliver, closed.getOrDefault(channel, withoutFrame));
    byMessage.computeIfAbsent(message, key -> new ArrayList<>()).add(sent);
    if (!closed.containsKey(channel)) {
      open(channel).put(deliver.deliveryTag().orElseThrow(), sent);
    }
  }

  private void close(ChannelId channel, AmqpTap.Event frame) {
    End end = isConsumerTimeout(frame) ? End.CONSUMER_TIMEOUT : requeue(frame);
    if (end == End.REQUEUED
        && frame.is("channel.close")
        && frame.direction() == FaultProxy.Direction.TO_BROKER
        && cancelledByBroker.contains(channel)) {
      end = End.CLOSED_AFTER_CANCEL;
    }
    closed.putIfAbsent(channel, end);
    end(open(channel), end, frame);
  }

  private End requeue(AmqpTap.Event frame) {
    return of(frame).count(frame.nanoTime(), frame.nanoTime(), Interruptions.Kind.RESTART) > 0
        ? End.APPLICATION_CLOSED
        : End.REQUEUED;
  }

  private NavigableMap<Long, Sent> open(ChannelId channel) {
    return unacknowledged.computeIfAbsent(channel, key -> new TreeMap<>());
  }

  private Interruptions of(AmqpTap.Event frame) {
    return instances.get(Fleet.instanceOf(frame.connection()));
  }

  private void end(Map<Long, Sent> deliveries, End end, AmqpTap.Event frame) {
    // From 4.3 on, a cancel is the broker's way to say that it has requeued at a consumer timeout.
    if (end == End.REQUEUED
        && frame.direction() == FaultProxy.Direction.TO_BROKER
        && !cancelledByBroker.contains(new ChannelId(frame.connection(), frame.channel()))) {
      int instance = Fleet.instanceOf(frame.connection());
      long restarts = of(frame).count(Long.MIN_VALUE, frame.nanoTime(), Interruptions.Kind.RESTART);
      deliveries
          .values()
          .forEach(sent -> requeues.add(new Requeue(instance, restarts, sent.message)));
    }
    boolean passedOn = end == End.REQUEUED && frame.requeue() && mayPassOn.test(frame);
    deliveries
        .values()
        .forEach(sent -> sent.end = passedOn && sent.isFirst() ? End.PASSED_ON : end);
    deliveries.values().forEach(sent -> sent.endNanos = frame.nanoTime());
    deliveries.clear();
  }
}
