package io.floatvalve.rabbitmq.internal.deadletter;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.GetResponse;
import io.floatvalve.DeadLetter;
import io.floatvalve.Message;
import io.floatvalve.internal.spi.DeadLetterReader;
import io.floatvalve.rabbitmq.internal.message.CopyProperties;
import io.floatvalve.rabbitmq.internal.message.MessageMapper;
import io.floatvalve.rabbitmq.internal.message.StoredHeaders;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** A message of a dead-letter queue. Floatvalve, the broker or another client has put it there. */
final class StoredDeadLetter {
  private final GetResponse stored;
  private final Map<String, Object> headers;
  private final Message message;

  StoredDeadLetter(GetResponse stored) {
    this.stored = stored;
    this.headers = Objects.requireNonNullElse(stored.getProps().getHeaders(), Map.of());
    this.message = MessageMapper.toMessage(stored.getProps(), stored.getBody());
  }

  long tag() {
    return stored.getEnvelope().getDeliveryTag();
  }

  byte[] body() {
    return stored.getBody();
  }

  long messagesBehind() {
    return Integer.toUnsignedLong(stored.getMessageCount());
  }

  boolean hasPriority() {
    return message.priority() > 0;
  }

  boolean wasMovedBy(String reader) {
    return reader.equals(text(StoredHeaders.MOVED_BY));
  }

  DeadLetter describe() {
    Message routed = message.toBuilder().routingKey(routingKey()).build();
    String origin = text(StoredHeaders.ORIGIN_QUEUE);
    Map<?, ?> death = lastDeath();
    if (origin == null && death.get("queue") instanceof String queue) {
      return new DeadLetter(
          routed,
          queue,
          death.get("reason") instanceof String reason ? reason : "",
          0,
          death.get("time") instanceof Instant time ? time : null);
    }
    return DeadLetterReader.describe(routed, origin);
  }

  /** Returns the properties without the history of the failure. */
  BasicProperties forReplay(String origin, String reader) {
    Map<String, Object> copy = CopyProperties.headersOf(stored.getProps());
    copy.keySet().removeAll(StoredHeaders.EXPLANATIONS);
    copy.put(StoredHeaders.REPLAYED_TO, origin);
    return with(copy, reader);
  }

  /** The broker would send a message with the header {@code CC} to further queues. */
  BasicProperties forMoveToEnd(String reader) {
    Map<String, Object> copy = new HashMap<>(headers);
    copy.keySet()
        .removeIf(
            name -> name.equals("CC") || name.equals("BCC") || MessageMapper.isDeliveryCount(name));
    return with(copy, reader);
  }

  /** The broker refuses the ID of another user. */
  private BasicProperties with(Map<String, Object> copy, String reader) {
    copy.put(StoredHeaders.ORIGIN_KEY, routingKey());
    copy.put(StoredHeaders.MOVED_BY, reader);
    return stored.getProps().builder().headers(copy).userId(null).build();
  }

  private String routingKey() {
    String own = text(StoredHeaders.ORIGIN_KEY);
    if (own != null) {
      return own;
    }
    return first(lastDeath().get("routing-keys")) instanceof String key
        ? key
        : stored.getEnvelope().getRoutingKey();
  }

  private Map<?, ?> lastDeath() {
    return first(message.headers().get("x-death")) instanceof Map<?, ?> death ? death : Map.of();
  }

  private static @Nullable Object first(@Nullable Object value) {
    return value instanceof List<?> list && !list.isEmpty() ? list.get(0) : null;
  }

  private @Nullable String text(String header) {
    return MessageMapper.text(headers.get(header));
  }
}
