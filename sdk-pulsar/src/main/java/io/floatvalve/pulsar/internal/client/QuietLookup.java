package io.floatvalve.pulsar.internal.client;

import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import org.apache.pulsar.client.api.PulsarClient;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends the request of {@code getPartitionsForTopic(topic, false)} once, and logs nothing. That
 * method logs a stack trace for each missing topic, although that is an expected answer.
 *
 * <p>This needs internal classes of Pulsar's client. The public alternatives create the topic, or
 * need a permission on its namespace. If the client lacks these classes, or looks up over HTTP, the
 * result fails, and the caller must use the public method.
 */
public final class QuietLookup {
  private static final Logger LOG = LoggerFactory.getLogger(QuietLookup.class);
  private static final String CLIENT = "client.impl.PulsarClientImpl";
  private static final String COMMANDS = "common.protocol.Commands";

  private QuietLookup() {}

  /** The result succeeds only if the topic exists. */
  public static CompletableFuture<?> send(PulsarClient client, String topic) {
    try {
      Object connecting = client.getClass().getMethod("getConnectionToServiceUrl").invoke(client);
      return ((CompletableFuture<?>) connecting)
          .thenCompose(connection -> sendOn(connection, client, topic));
    } catch (ReflectiveOperationException | RuntimeException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  private static CompletableFuture<?> sendOn(Object connection, PulsarClient client, String topic) {
    try {
      Class<?> type = client.getClass();
      Method newLookup = method(connection, "newLookup", 2);
      Object id = type.getMethod("newRequestId").invoke(client);
      String commands = type.getName().replace(CLIENT, COMMANDS);
      Object request =
          Class.forName(commands, true, type.getClassLoader())
              .getMethod("newPartitionMetadataRequest", String.class, long.class, boolean.class)
              .invoke(null, topic, id, false);
      return ((CompletableFuture<?>) newLookup.invoke(connection, request, id))
          .whenComplete((partitions, failure) -> release(connection, client));
    } catch (ReflectiveOperationException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  /** With {@code connectionsPerBroker(0)}, each request has a connection of its own. */
  private static void release(Object connection, PulsarClient client) {
    try {
      Object pool = client.getClass().getMethod("getCnxPool").invoke(client);
      Object unused = method(pool, "releaseConnection", 1).invoke(pool, connection);
    } catch (ReflectiveOperationException e) {
      LOG.debug("this version of Pulsar's client cannot release a connection", e);
    }
  }

  /** Does not name the types of the parameters, because their packages depend on the shading. */
  private static Method method(Object owner, String name, int parameters)
      throws NoSuchMethodException {
    return Arrays.stream(owner.getClass().getMethods())
        .filter(each -> each.getName().equals(name) && each.getParameterCount() == parameters)
        .findFirst()
        .orElseThrow(() -> new NoSuchMethodException(name));
  }
}
