package io.floatvalve.rabbitmq;

import com.rabbitmq.client.ConnectionFactory;
import io.floatvalve.rabbitmq.internal.connection.ConnectionSettings;
import io.floatvalve.rabbitmq.internal.connection.ProvokedErrors;
import io.floatvalve.rabbitmq.internal.connection.SharedConnection;
import java.time.Duration;
import java.util.function.Consumer;

/** Creates the adapter's classes from the settings of the builder. */
final class Brokers {
  private Brokers() {}

  static MessagingBuilder builder(String... uris) {
    return new MessagingBuilder().uri(uris);
  }

  /** Limits the wait for each answer of the broker, also in the handshake. */
  static Consumer<ConnectionFactory> answersWithin(Duration timeout) {
    return factory -> {
      factory.setChannelRpcTimeout((int) timeout.toMillis());
      factory.setHandshakeTimeout(2 * (int) timeout.toMillis());
    };
  }

  static SharedConnection connection(MessagingBuilder builder) {
    ConnectionSettings settings = builder.connectionSettings();
    return new SharedConnection(settings, "test", 0, new ProvokedErrors(settings));
  }

  /** Makes one attempt to connect, and disconnects. Returns the description of the broker. */
  static String connectOnce(MessagingBuilder builder) {
    SharedConnection connection = connection(builder);
    try {
      return connection.get(Duration.ofMinutes(1)).toString();
    } finally {
      connection.close(Duration.ofSeconds(10));
    }
  }

  static RabbitBroker broker(MessagingBuilder builder) {
    return new RabbitBroker(builder.connectionSettings());
  }
}
