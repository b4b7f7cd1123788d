package io.floatvalve.testkit;

import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * A command of Pulsar's binary protocol that a client or a broker has sent.
 *
 * <p>The ids of consumers and producers are unique only within one connection.
 *
 * @see <a href="https://pulsar.apache.org/docs/developing-binary-protocol/">the protocol</a>
 */
public sealed interface PulsarFrame {
  /** Returns where and when the proxy received the command. */
  Seen seen();

  /**
   * Where and when the proxy received a command.
   *
   * @param connection the number of the connection, from 1 in the order in which the proxy accepted
   *     them
   * @param nanos the {@link System#nanoTime} at which the command was complete
   */
  record Seen(int connection, FaultProxy.Direction direction, long nanos) {}

  /** The position of an entry in a topic. One entry holds one message or one batch. */
  record Entry(long ledger, long entry) {}

  /**
   * A consumer was opened.
   *
   * @param topic the name that the client sent, with or without tenant and namespace
   * @param type Exclusive, Shared, Failover or Key_Shared
   */
  record Subscribe(Seen seen, long consumer, String topic, String subscription, String type)
      implements PulsarFrame {}

  /** The client or the broker closed a consumer. */
  record CloseConsumer(Seen seen, long consumer) implements PulsarFrame {}

  /** A consumer granted permits to the broker. Each permit allows the broker to send a message. */
  record Flow(Seen seen, long consumer, int permits) implements PulsarFrame {}

  /**
   * The broker sent an entry to a consumer.
   *
   * @param messages how many messages the entry contains: 1, or the size of the batch
   * @param redeliveries how often the broker has delivered the entry before
   * @param bytes the size of the compressed payload
   */
  record Message(Seen seen, long consumer, Entry entry, int messages, int redeliveries, int bytes)
      implements PulsarFrame {}

  /**
   * A consumer acknowledged entries.
   *
   * @param cumulative whether all earlier entries are acknowledged too
   * @param remaining the indexes that stay unacknowledged in partly acknowledged batches
   */
  record Ack(
      Seen seen,
      long consumer,
      boolean cumulative,
      List<Entry> entries,
      Map<Entry, Set<Integer>> remaining)
      implements PulsarFrame {
    /** Copies the list of entries, so that it cannot change. */
    public Ack {
      entries = List.copyOf(entries);
      remaining = Map.copyOf(remaining);
    }

    /** Returns whether this command names the message with this index in an entry. */
    public boolean includes(Entry entry, int index) {
      return entries.contains(entry) && !remaining.getOrDefault(entry, Set.of()).contains(index);
    }
  }

  /**
   * A consumer requested the redelivery of these entries, or of all unacknowledged messages if the
   * list is empty.
   */
  record RedeliverUnacknowledged(Seen seen, long consumer, List<Entry> entries)
      implements PulsarFrame {
    /** Copies the list of entries, so that it cannot change. */
    public RedeliverUnacknowledged {
      entries = List.copyOf(entries);
    }
  }

  /**
   * A producer sent an entry.
   *
   * @param messages how many messages the entry contains: 1, or the size of the batch
   * @param bytes the size of the compressed payload
   */
  record Send(Seen seen, long producer, long sequence, int messages, int bytes)
      implements PulsarFrame {}

  /** The broker confirmed an entry. */
  record SendReceipt(Seen seen, long producer, long sequence, Entry entry) implements PulsarFrame {}

  /** The broker refused an entry. */
  record SendError(Seen seen, long producer, long sequence, String error, String text)
      implements PulsarFrame {}

  /** Any other command. The name is that of the protocol, such as {@code CONNECT}. */
  record Other(Seen seen, String name) implements PulsarFrame {}
}
