package io.floatvalve.jdbc.internal.inbox;

import io.floatvalve.Delivery;
import io.floatvalve.internal.BrokerMessaging;
import io.floatvalve.internal.event.Printable;
import io.floatvalve.internal.spi.BrokerKind;
import io.floatvalve.jdbc.internal.table.InboxTable.Fingerprint;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Decides which consumers share the rows of the inbox: exactly those that share their messages. The
 * name of a consumer is no part of that, so it can change. Thread-safe.
 */
public final class Readers {
  private final BrokerMessaging messaging;
  private final String scope;
  private final Map<String, Boolean> streams = new ConcurrentHashMap<>();

  public Readers(BrokerMessaging messaging) {
    this.messaging = messaging;
    this.scope = messaging.scope();
  }

  Fingerprint entry(Delivery<?> delivery, @Nullable String subscription, String messageId) {
    BrokerKind kind = messaging.brokerKind();
    boolean queues = kind == BrokerKind.RABBITMQ || kind == BrokerKind.RABBITMQ_IN_MEMORY;
    return Fingerprint.of(
        scope,
        queues ? delivery.source() : shortName(delivery.source()),
        Objects.toString(queues ? readerOfStream(delivery, subscription) : subscription, ""),
        messageId,
        delivery.message().payload());
  }

  /** A topic is the same under its short and its full name. */
  private static String shortName(String topic) {
    return withoutPrefix("public/default/", withoutPrefix("persistent://", topic));
  }

  private static String withoutPrefix(String prefix, String name) {
    return name.startsWith(prefix) ? name.substring(prefix.length()) : name;
  }

  /** Returns null for a queue. Each consumer of a stream gets every message. */
  private @Nullable String readerOfStream(Delivery<?> delivery, @Nullable String subscription) {
    // A forwarded message can have this header too, so only the broker knows.
    boolean matters =
        subscription != null || delivery.message().headers().containsKey("x-stream-offset");
    if (!matters || !streams.computeIfAbsent(delivery.source(), messaging::isStream)) {
      return null;
    }
    if (subscription == null) {
      throw new IllegalStateException(
          "the inbox cannot tell the readers of stream '"
              + Printable.text(delivery.source())
              + "' apart. Give this consumer a subscription(...), which all its instances share");
    }
    return subscription;
  }
}
