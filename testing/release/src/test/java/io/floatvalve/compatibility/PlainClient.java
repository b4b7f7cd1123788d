package io.floatvalve.compatibility;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Reads and writes what a broker stores with that broker's own client, and nothing of the SDK. */
interface PlainClient extends AutoCloseable {
  /**
   * A queue with its arguments, or a topic with its subscriptions.
   *
   * @param replays the exchange that a replay has declared for the queue, if there is one
   */
  record Destination(String name, Map<String, Object> settings, @Nullable Exchange replays) {}

  /** An exchange, with the key of its binding. */
  record Exchange(String name, String type, boolean durable, boolean autoDelete, String key) {}

  /**
   * A stored message, in values that JSON can hold.
   *
   * @param in the name of its queue or topic
   * @param fields the fields of the protocol
   * @param headers the headers on RabbitMQ, and the properties on Pulsar
   */
  record Stored(
      String in, String payload, Map<String, Object> fields, Map<String, Object> headers) {
    String id() {
      return (String) fields.getOrDefault("messageId", headers.get("floatvalve-message-id"));
    }

    /** Returns the ID of the last outage failure, or an empty text. */
    String outageId() {
      Object mark = header("x-floatvalve-refusal", "floatvalve-refusal", "");
      return mark.toString().replaceFirst("@.*", "");
    }

    int earlierAttempts() {
      Object attempts = header("x-floatvalve-retry-attempts", "floatvalve-attempts", 0);
      return Integer.parseInt(attempts.toString());
    }

    private Object header(String onRabbit, String onPulsar, Object otherwise) {
      return headers.getOrDefault(onRabbit, headers.getOrDefault(onPulsar, otherwise));
    }
  }

  String uri();

  /** Returns the name of the queue or topic in which the retries of a source wait. */
  String retriesOf(String source);

  /** Returns those of the source, its retries and its dead letters that exist. */
  List<Destination> describe(String source) throws Exception;

  /** Removes and returns the messages that nobody has acknowledged, also if they are not due. */
  List<Stored> take(String destination) throws Exception;

  void create(Destination destination) throws Exception;

  /** Stores a message as if it had been published and retried later by {@code shift}. */
  void put(Stored message, Duration shift) throws Exception;

  @Override
  void close() throws IOException;

  /** Shifts the time in a mark of the form {@code ID@MICROSECONDS}. */
  static String shiftMark(Object mark, Duration shift) {
    String text = mark.toString();
    int time = text.indexOf('@') + 1;
    return text.substring(0, time)
        + (Long.parseLong(text.substring(time)) + 1_000 * shift.toMillis());
  }
}
