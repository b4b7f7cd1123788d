package io.floatvalve.rabbitmq.internal.connection;

/** The version of the broker, such as 3.10 for RabbitMQ 3.10.8; 0.0 if it is unknown. */
public record BrokerVersion(int major, int minor) {
  /** Counts as older than each RabbitMQ, because its own number says nothing about features. */
  static final BrokerVersion OTHER_PRODUCT = new BrokerVersion(-1, 0);

  /** See {@link BrokerProduct}. */
  public boolean isRabbitMq() {
    return !equals(OTHER_PRODUCT);
  }

  public boolean isAtLeast(int otherMajor, int otherMinor) {
    return major == otherMajor ? minor >= otherMinor : major > otherMajor;
  }
}
