package io.floatvalve.rabbitmq.internal.connection;

import com.rabbitmq.client.impl.CredentialsProvider;
import com.rabbitmq.client.impl.CredentialsRefreshService;
import java.time.Duration;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Renews the OAuth 2 token of each open connection when half of the token's remaining lifetime is
 * over. Each connection has its own thread for this. RabbitMQ's client has a similar class, but
 * with one thread for all connections, which a single blocked connection would stop.
 */
final class TokenRefresher implements CredentialsRefreshService {
  private static final Logger LOG = LoggerFactory.getLogger(TokenRefresher.class);
  private static final Duration MIN_INTERVAL = Duration.ofMillis(500);

  private final Map<String, Thread> threads = new ConcurrentHashMap<>();

  @Override
  public String register(CredentialsProvider provider, Callable<Boolean> renewal) {
    String id = UUID.randomUUID().toString();
    threads.put(
        id,
        Threads.start("floatvalve-rabbit-token", () -> renewUntilClosed(id, provider, renewal)));
    return id;
  }

  @SuppressWarnings("CatchingUnchecked") // the provider is code of the application
  private void renewUntilClosed(
      String id, CredentialsProvider provider, Callable<Boolean> renewal) {
    boolean open = true;
    while (open) {
      try {
        Duration lifetime = provider.getTimeBeforeExpiration();
        if (lifetime == null) {
          break;
        }
        Duration half = lifetime.dividedBy(2);
        Thread.sleep((half.compareTo(MIN_INTERVAL) > 0 ? half : MIN_INTERVAL).toMillis());
        provider.refresh();
        open = renewal.call();
      } catch (InterruptedException e) {
        break; // the connection was closed
      } catch (Exception e) {
        LOG.warn(
            "The OAuth 2 token of a connection was not renewed. Another attempt follows: {}",
            BrokerErrors.detail(e));
      }
    }
    threads.remove(id);
  }

  @Override
  public void unregister(CredentialsProvider provider, String id) {
    Thread thread = threads.remove(id);
    if (thread != null) {
      thread.interrupt();
    }
  }

  /** Returns whether a token expires too soon to be used for a new connection. */
  @Override
  public boolean isApproachingExpiration(Duration timeBeforeExpiration) {
    return timeBeforeExpiration.compareTo(MIN_INTERVAL.multipliedBy(2)) < 0;
  }
}
