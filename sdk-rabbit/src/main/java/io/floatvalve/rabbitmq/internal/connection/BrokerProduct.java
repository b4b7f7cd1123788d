package io.floatvalve.rabbitmq.internal.connection;

import io.floatvalve.rabbitmq.internal.address.Endpoint;
import java.util.Map;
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
 *
 * <p>On Qpid and LavinMQ, consumers therefore know the type and arguments of a queue only if the
 * application declares it with Floatvalve. Any other name counts as RabbitMQ, so that quorum queues
 * stay protected behind a proxy.
 */
final class BrokerProduct {
  private static final Logger LOG = LoggerFactory.getLogger(BrokerProduct.class);
  private static final Pattern VERSION = Pattern.compile("(\\d{1,4})\\.(\\d{1,4})");
  private static final Pattern OTHER_PRODUCTS = Pattern.compile("(?i)qpid|lavinmq");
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

  /**
   * An unknown name counts as RabbitMQ, because a proxy or a vendor can send its own. Without the
   * questions, restarts could bring the messages of a quorum queue to its delivery limit.
   */
  private static boolean isRabbitMq(Map<String, Object> server) {
    return !OTHER_PRODUCTS.matcher(String.valueOf(server.get("product"))).find();
  }

  /** Logs once for each address. */
  static void warnOfOtherProduct(Endpoint endpoint, String description) {
    if (LOGGED.add(endpoint)) {
      LOG.warn(
          "{} does not identify itself as RabbitMQ. So consumers have a constant prefetch, and"
              + " Floatvalve does not ask for the type and the arguments of a queue.",
          description);
    }
  }
}
