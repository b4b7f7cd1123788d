package io.floatvalve.rabbitmq.internal.topology;

import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * What a consumer must know about its queue.
 *
 * @param arguments those that are known; the queue may have more
 */
public record QueueProperties(
    QueueType type, Answer singleActive, Answer autoDelete, Map<String, Object> arguments) {
  public static final QueueProperties STREAM =
      new QueueProperties(QueueType.STREAM, Answer.NO, Answer.NO, Map.of());

  private static final String TYPE = "x-queue-type";
  private static final String SINGLE_ACTIVE = "x-single-active-consumer";
  private static final int MAX_QUESTIONS = 16;
  private static final Pattern DIFFERENCE =
      Pattern.compile(
          "inequivalent arg '([^']+)' .* but current is"
              + " (?:none|the value '(.*)' of type '(\\w+)'|'(.*)')$");

  public enum Answer {
    YES,
    NO,
    UNKNOWN;

    static Answer of(boolean yes) {
      return yes ? YES : NO;
    }
  }

  /** Returns the properties of a queue whose declaration the broker has accepted. */
  public static QueueProperties of(QueueDeclaration declared) {
    return new QueueProperties(
        QueueType.named(String.valueOf(declared.arguments().getOrDefault(TYPE, "classic"))),
        Answer.of(Boolean.TRUE.equals(declared.arguments().get(SINGLE_ACTIVE))),
        Answer.of(declared.isAutoDelete()),
        declared.arguments());
  }

  /**
   * Asks the broker by declaring the queue with a type that does not exist. Each refusal names the
   * first difference and its real value, which the next declaration adopts. The broker compares the
   * type after the other properties that matter here.
   */
  public static QueueProperties ask(AmqpConnection connection, String queue) throws IOException {
    Map<String, Object> arguments = new HashMap<>(Map.of(TYPE, "unknown"));
    boolean durable = true;
    boolean autoDelete = false;
    for (int i = 0; i < MAX_QUESTIONS; i++) {
      Matcher difference =
          DIFFERENCE.matcher(declare(connection, queue, durable, autoDelete, arguments));
      if (!difference.find()) {
        break; // the user may not configure the queue, or the broker has shortened its text
      }
      String value = difference.group(2) != null ? difference.group(2) : difference.group(4);
      switch (difference.group(1)) {
        case TYPE -> {
          return new QueueProperties(
              value == null ? QueueType.CLASSIC : QueueType.named(value),
              Answer.of(Boolean.TRUE.equals(arguments.get(SINGLE_ACTIVE))),
              Answer.of(autoDelete),
              arguments);
        }
        case "durable" -> durable = false;
        case "auto_delete" -> autoDelete = true;
        default ->
            arguments.put(
                difference.group(1),
                parse(String.valueOf(value), String.valueOf(difference.group(3))));
      }
    }
    return new QueueProperties(
        QueueType.of(connection, queue), Answer.UNKNOWN, Answer.UNKNOWN, arguments);
  }

  private static String declare(
      AmqpConnection connection,
      String queue,
      boolean durable,
      boolean autoDelete,
      Map<String, Object> arguments)
      throws IOException {
    return connection.refusalOf(c -> c.queueDeclare(queue, durable, false, autoDelete, arguments));
  }

  private static Object parse(String value, String amqpType) {
    if (amqpType.equals("bool")) {
      return Boolean.valueOf(value);
    }
    return !amqpType.equals("longstr") && value.matches("-?\\d{1,18}")
        ? Long.valueOf(value)
        : value;
  }
}
