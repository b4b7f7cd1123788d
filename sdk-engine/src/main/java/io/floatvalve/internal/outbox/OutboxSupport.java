package io.floatvalve.internal.outbox;

import io.floatvalve.Message;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.util.Unicode;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Prepares messages that are stored now and sent later. The broker-specific settings of a publisher
 * implement it. The defaults suit a broker whose publishers add nothing to their messages.
 */
public interface OutboxSupport {
  /** Returns the address that all publishers of this queue, exchange or topic have in common. */
  default Address destination(Address ofPublisher) {
    return ofPublisher;
  }

  /** Returns the broker-specific settings for a publisher of standalone messages. */
  default OutboxSupport forRelay() {
    return this;
  }

  /** Returns whether the application has changed how the client library sends messages. */
  default boolean isCustomised() {
    return false;
  }

  /** Returns why a message can never be sent, as far as is known without a broker, or null. */
  default @Nullable String refusal(Message message) {
    return Unicode.refusal(message);
  }

  default StandaloneMessage detach(Message message) {
    return new StandaloneMessage(message, Map.of());
  }

  /** Returns null if a publisher with these settings must not send the message. */
  default @Nullable Message attach(StandaloneMessage stored) {
    return stored.message();
  }
}
