package io.floatvalve.rabbitmq.internal.topology;

import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.message.MessageMapper;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.OptionalLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * How often a message can be requeued before its queue drops or dead-letters it.
 *
 * @param assumed whether no argument or policy is known to set the limit
 */
public record DeliveryLimit(long requeues, boolean assumed) {
  private static final DeliveryLimit NONE = new DeliveryLimit(Long.MAX_VALUE, false);
  private static final DeliveryLimit DEFAULT = new DeliveryLimit(20, true);
  private static final String ARGUMENT = "x-delivery-limit";
  private static final Pattern CURRENT =
      Pattern.compile(
          "inequivalent arg '"
              + ARGUMENT
              + "' .* but current is (?:none|(?:the value )?'(-?\\d{1,18})')");

  /** Returns the limit that follows from the type and the arguments of a queue. */
  public static DeliveryLimit ask(
      AmqpConnection connection, String queue, QueueProperties properties) throws IOException {
    return switch (properties.type()) {
      case CLASSIC, STREAM -> NONE;
      case UNKNOWN -> DEFAULT;
      case QUORUM ->
          properties.arguments().get(ARGUMENT) instanceof Number declared
              ? of(declared.longValue(), connection.majorVersion())
              : askQuorumQueue(connection, queue, properties.arguments());
    };
  }

  /** Returns the limit of a queue that has exactly these arguments. */
  public static DeliveryLimit of(QueueProperties complete, int majorVersion) {
    if (complete.type() != QueueType.QUORUM) {
      return complete.type() == QueueType.UNKNOWN ? DEFAULT : NONE;
    }
    if (complete.arguments().get(ARGUMENT) instanceof Number declared) {
      return of(declared.longValue(), majorVersion);
    }
    return majorVersion == 3 ? NONE : DEFAULT;
  }

  /** The broker names the real limit when it refuses a declaration with another one. */
  private static DeliveryLimit askQuorumQueue(
      AmqpConnection connection, String queue, Map<String, Object> known) throws IOException {
    Map<String, Object> arguments = new HashMap<>(known);
    arguments.put("x-queue-type", "quorum");
    arguments.put(ARGUMENT, 86_399_999);
    arguments.put("x-message-ttl", -1); // invalid, so that the broker creates no queue
    Matcher current =
        CURRENT.matcher(
            connection.refusalOf(
                c -> c.queueDeclare(queue, true, false, false, MessageMapper.toAmqp(arguments))));
    if (!current.find()) {
      return DEFAULT;
    }
    if (current.group(1) == null) {
      return connection.majorVersion() == 3 ? NONE : DEFAULT;
    }
    return of(Long.parseLong(current.group(1)), connection.majorVersion());
  }

  private static DeliveryLimit of(long value, int majorVersion) {
    return value < 0 && majorVersion != 3 ? NONE : new DeliveryLimit(Math.max(0, value), false);
  }

  /** A policy replaces the default. Of a policy and an argument, the lower limit applies. */
  public DeliveryLimit withPolicy(OptionalLong policy, int majorVersion) {
    if (policy.isEmpty()) {
      return this;
    }
    DeliveryLimit other = of(policy.getAsLong(), majorVersion);
    return assumed || other.requeues < requeues ? other : this;
  }

  public boolean exists() {
    return !equals(NONE);
  }

  /** A tenth of the limit is left for restarts and lost connections. */
  public boolean isNear(int deliveries) {
    return deliveries >= requeues - requeues / 10;
  }

  @Override
  public String toString() {
    return (assumed ? "an assumed limit of " : "a limit of ") + requeues;
  }
}
