package io.floatvalve.rabbitmq.internal.address;

import com.rabbitmq.client.ConnectionFactory;
import java.util.Locale;

/** The query parameters of an AMQP URI that RabbitMQ's Java client supports. */
public enum UriParameter {
  HEARTBEAT(65_535),
  CONNECTION_TIMEOUT(999_999_999),
  CHANNEL_MAX(65_535);

  final int max;

  UriParameter(int max) {
    this.max = max;
  }

  String key() {
    return name().toLowerCase(Locale.ROOT);
  }

  public void set(ConnectionFactory factory, int value) {
    switch (this) {
      case HEARTBEAT -> factory.setRequestedHeartbeat(value);
      case CONNECTION_TIMEOUT -> factory.setConnectionTimeout(value);
      case CHANNEL_MAX -> factory.setRequestedChannelMax(value);
    }
  }
}
