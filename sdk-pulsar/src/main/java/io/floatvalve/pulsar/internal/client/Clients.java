package io.floatvalve.pulsar.internal.client;

import io.floatvalve.internal.util.Daemons;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.pulsar.client.api.Authentication;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates Pulsar clients, and closes them without waiting for their threads, which idle for 2
 * seconds before they end.
 *
 * <p>A client closes its authentication plugin only after that time, when a new client may be using
 * the same plugin. So this class closes the plugins itself, and the clients cannot. The caller must
 * synchronize.
 */
public final class Clients {
  private static final Logger LOG = LoggerFactory.getLogger(Clients.class);

  private final ClientSettings settings;
  private final List<PulsarClient> clients = new ArrayList<>();
  private final List<Authentication> plugins = new ArrayList<>();

  public Clients(ClientSettings settings) {
    this.settings = settings;
  }

  /** See {@link ClientSettings#newClient}. */
  public PulsarClient create(boolean statistics) throws PulsarClientException {
    PulsarClient client = settings.newClient(statistics, this::takeOverClosing);
    clients.add(client);
    return client;
  }

  private Authentication takeOverClosing(Authentication plugin) {
    AtomicBoolean started = new AtomicBoolean();
    return (Authentication)
        Proxy.newProxyInstance(
            Authentication.class.getClassLoader(),
            new Class<?>[] {Authentication.class},
            (proxy, method, arguments) -> {
              if (method.getName().equals("close") && started.get()) {
                return null;
              }
              try {
                Object result = method.invoke(plugin, arguments);
                if (method.getName().equals("start") && !started.getAndSet(true)) {
                  plugins.add(plugin);
                }
                return result;
              } catch (InvocationTargetException e) {
                throw Objects.requireNonNullElse(e.getCause(), e);
              }
            });
  }

  /** Ends the connections, so producers and consumers must have been closed before. */
  public void close(Duration timeout) {
    clients.forEach(each -> Daemons.named("floatvalve-pulsar-close", () -> shutDown(each)).start());
    // A plugin that is fetching a token can block its closing.
    Thread closer =
        Daemons.named("floatvalve-pulsar-close", () -> plugins.forEach(Clients::closePlugin));
    closer.start();
    try {
      TimeUnit.NANOSECONDS.timedJoin(closer, timeout.toNanos());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private static void shutDown(PulsarClient client) {
    try {
      var unused = client.closeAsync(); // ends all reconnecting, but would wait for a silent broker
      client.shutdown();
    } catch (PulsarClientException | RuntimeException e) {
      LOG.debug("closing a Pulsar client failed: {}", Failures.describe(e));
    }
  }

  private static void closePlugin(Authentication plugin) {
    try {
      plugin.close();
    } catch (IOException | RuntimeException e) {
      LOG.debug("closing the authentication plugin failed: {}", e.getClass().getName());
    }
  }
}
