package io.floatvalve.rabbitmq.internal.topology;

import static io.floatvalve.rabbitmq.internal.topology.QueueProperties.TYPE;

import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection.ChannelCommands;
import io.floatvalve.rabbitmq.internal.connection.ProvokedErrors;
import io.floatvalve.rabbitmq.internal.topology.QueueProperties.Answer;
import java.io.IOException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Finds out the properties of a queue with declarations that are invalid, so that they never create
 * it. Each error names the first difference and its real value, which the next declaration adopts.
 *
 * <p>At first, the type is the invalid argument. For a quorum queue, the broker compares the
 * delivery limit and then the TTL after the type, so the questions continue with an invalid TTL.
 *
 * <p>An error has at most 255 characters. If a dead-letter argument does not fit, a further
 * question can have an empty value for it, because the error for a wrong value is 30 characters
 * shorter than that for a missing one. It needs another connection, because it may bring letters
 * outside ASCII into view; see {@link ProvokedErrors}. Used once, by one thread.
 */
final class QueueQuestions {
  private static final String TTL = "x-message-ttl";
  private static final int INVALID_TTL = -1;
  private static final int MAX_QUESTIONS = 24;
  private static final Pattern DIFFERENCE =
      Pattern.compile(
          "inequivalent arg '([^']+)' .* but current is"
              + " (?:none|the value '(.*)' of type '(\\w+)'|'(.*)')$");

  /** In the order in which the broker compares them. */
  private static final List<String> DEAD_LETTERS =
      List.of("x-dead-letter-exchange", "x-dead-letter-routing-key");

  private final AmqpConnection connection;
  private final String queue;
  private final Map<String, Object> found = new HashMap<>();
  private final Set<String> shortened = new HashSet<>();
  private final Set<String> guessed = new HashSet<>(); // in `found`, but the queue may lack them
  private boolean durable = true;
  private boolean autoDelete;

  QueueQuestions(AmqpConnection connection, String queue) {
    this.connection = connection;
    this.queue = queue;
  }

  /** With {@code insists}, an error that does not fit leads to a further question. */
  QueueProperties ask(boolean insists) throws IOException {
    for (int i = 0; i < MAX_QUESTIONS; i++) {
      boolean quorum = found.containsKey(TYPE);
      String error = declare(quorum ? Map.of(TTL, INVALID_TTL) : Map.of(TYPE, "unknown"));
      Matcher difference = DIFFERENCE.matcher(error);
      if (difference.find()) {
        String name = adopt(difference);
        if (name.equals(quorum ? TTL : TYPE)
            && (quorum || QueueProperties.typeOf(found) != QueueType.QUORUM)) {
          return QueueProperties.of(found, autoDelete);
        }
      } else if (!shorten(error) || !insists) {
        break; // the user may not configure the queue, or the error cannot be shorter
      }
    }
    found.keySet().removeAll(guessed);
    return new QueueProperties(
        QueueType.of(connection, queue), Answer.UNKNOWN, Answer.UNKNOWN, found);
  }

  private String declare(Map<String, Object> invalid) throws IOException {
    Map<String, Object> arguments = new HashMap<>(found);
    arguments.putAll(invalid);
    Object variant = List.of(durable, autoDelete, arguments);
    ChannelCommands<?> question = c -> c.queueDeclare(queue, durable, false, autoDelete, arguments);
    return shortened.isEmpty()
        ? connection.provokeError(queue, variant, question)
        : connection.provokeLongError(queue, variant, question);
  }

  /** Returns the name of the flag or argument. */
  private String adopt(Matcher difference) {
    String name = difference.group(1);
    String value = difference.group(2) != null ? difference.group(2) : difference.group(4);
    if (name.equals("durable")) {
      durable = false;
    } else if (name.equals("auto_delete")) {
      autoDelete = true;
    } else if (value == null) {
      found.remove(name);
    } else {
      found.put(name, DEAD_LETTERS.contains(name) ? value : parse(value, difference.group(3)));
    }
    guessed.remove(name);
    return name;
  }

  /** Returns false if no question has a shorter error. A cut one still proves its argument. */
  private boolean shorten(String error) {
    for (String name : DEAD_LETTERS) {
      boolean named = error.contains("inequivalent arg '" + name + "'");
      boolean mayBeMeant = error.equals(ProvokedErrors.TOO_LONG) && !found.containsKey(name);
      if ((named || mayBeMeant) && shortened.add(name)) {
        found.put(name, "");
        if (!named) {
          guessed.add(name);
        }
        return true;
      }
    }
    return false;
  }

  private static Object parse(String value, @Nullable String amqpType) {
    if ("bool".equals(amqpType)) {
      return Boolean.valueOf(value);
    }
    return !"longstr".equals(amqpType) && value.matches("-?\\d{1,18}")
        ? Long.valueOf(value)
        : value;
  }
}
