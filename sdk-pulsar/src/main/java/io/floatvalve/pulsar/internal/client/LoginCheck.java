package io.floatvalve.pulsar.internal.client;

import io.floatvalve.internal.spi.BrokerException.Kind;
import java.util.concurrent.CompletableFuture;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;

/**
 * Finds out whether a broker accepts a client. Pulsar's client connects only for a request, so this
 * class asks about a topic, without creating it. Every answer about the topic counts as success.
 */
public final class LoginCheck {
  private static final String TOPIC = "persistent://public/default/floatvalve-connection-check";

  private LoginCheck() {}

  public static CompletableFuture<Void> start(PulsarClient client, ClientSettings settings) {
    return settings
        .tokenSupplier()
        .explain(client.getPartitionsForTopic(TOPIC, false))
        .thenAccept(partitions -> {})
        .exceptionallyCompose(
            failure ->
                isAboutTheTopic(ClientErrors.cause(failure), settings)
                    ? CompletableFuture.completedFuture(null)
                    : CompletableFuture.failedFuture(failure));
  }

  /** Over HTTP, a missing permission has the same status as a wrong token. */
  private static boolean isAboutTheTopic(Throwable failure, ClientSettings settings) {
    return ClientErrors.openFailureKind(failure) == Kind.NOT_FOUND
        || (settings.isHttp() && ClientErrors.isHttpDenial(failure))
        || failure instanceof PulsarClientException.AuthorizationException
        || failure instanceof PulsarClientException.BrokerMetadataException
        || failure instanceof PulsarClientException.NotSupportedException;
  }
}
