package io.floatvalve.rabbitmq.internal.connection;

import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells RabbitMQ from other brokers for AMQP 0-9-1, by the properties in the server's greeting.
 * Floatvalve learns about a queue from RabbitMQ's error messages. Another broker may answer the
 * same questions without a reason, or by closing the connection.
 */
final class BrokerProduct {
  private static final Logger LOG = LoggerFactory.getLogger(BrokerProduct.class);
  private static final Pattern VERSION = Pattern.compile("(\\d{1,4})\\.(\\d{1,4})");
  private static final Set<Endpoint> LOGGED = ConcurrentHashMap.newKeySet();

  private BrokerProduct() {}

  static BrokerVersion versionOf(Map<String, Object> server) {
    if (!isRabbitMq(server)) {
      return BrokerVersion.OTHER_PRODUCT;
    }
    Matcher version = VERSION.matcher(String.valueOf(server.get("version")));
    return version.lookingAt()
        ? new BrokerVersion(Integer.parseInt(version.group(1)), Integer.parseInt(version.group(2)))
        : new BrokerVersion(0, 0);
  }

  /** A vendor or an operator can rename RabbitMQ, or hide its name. It still runs on Erlang. */
  private static boolean isRabbitMq(Map<String, Object> server) {
    String product = Objects.toString(server.get("product"), "").toLowerCase(Locale.ROOT);
    return product.isBlank()
        || product.contains("rabbitmq")
        || String.valueOf(server.get("platform")).contains("Erlang");
  }

  /** Logs once for each address, because a proxy in front of RabbitMQ can send its own name. */
  static void warnOfOtherProduct(Endpoint endpoint, String description) {
    if (LOGGED.add(endpoint)) {
      LOG.warn(
          "{} does not identify itself as RabbitMQ. So consumers have a constant prefetch, and"
              + " Floatvalve does not ask for the type and the arguments of a queue. If this is a"
              + " proxy for RabbitMQ, connect to the broker directly, so that Floatvalve can"
              + " protect the order and the delivery limit of quorum queues",
          description);
    }
  }
}
