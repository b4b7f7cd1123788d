package io.floatvalve.pulsar.internal.client;

import static java.util.concurrent.CompletableFuture.completedFuture;
import static java.util.concurrent.CompletableFuture.failedFuture;

import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;

/**
 * Finds out whether a topic exists, without creating it and without the admin API. Thread-safe.
 *
 * <p>It first asks about the namespace, for two reasons. The answer about a missing topic does not
 * say whether its namespace is missing too. And while Pulsar's proxy is still connecting to a
 * broker, it forgets that a lookup must not create its topic, so that every topic seems to exist
 * ({@code LookupProxyHandler} in 4.2.4). Asking first prevents that only if both requests take the
 * same connection.
 *
 * <p>The broker checks the namespace only in a lookup that may create its topic. So the first
 * request is about a partition of a system topic: a namespace cannot forbid the creation of system
 * topics, and the lookup of a single partition creates nothing.
 */
public final class TopicCheck {
  private static final String SYSTEM_PARTITION = "__change_events-partition-0";

  private final PartitionLookups lookups;
  private final TokenSupplier token;

  /** Namespaces that this role may not ask about. Pulsar's client would log each denial. */
  private final Set<String> denied = ConcurrentHashMap.newKeySet();

  public TopicCheck(PartitionLookups lookups, TokenSupplier token) {
    this.lookups = lookups;
    this.token = token;
  }

  /** The result fails with {@code NOT_FOUND} if the namespace is missing. */
  public CompletableFuture<Boolean> exists(PulsarClient client, String topic) {
    return mayHaveNamespace(client, topic)
        .thenCompose(
            hasNamespace ->
                isFoundQuietly(client, topic)
                    .thenCompose(
                        found ->
                            found || hasNamespace
                                ? completedFuture(found)
                                : failedFuture(missingNamespace(topic))));
  }

  /**
   * Asks only about the namespace of a topic. The result is false if the broker says that it is
   * missing. After that, a proxy passes on the lookups of this client unchanged.
   */
  public CompletableFuture<Boolean> mayHaveNamespace(PulsarClient client, String topic) {
    String namespace = TopicNames.namespace(topic);
    if (denied.contains(namespace)) {
      return askAboutTopicInstead(client, topic);
    }
    CompletableFuture<Boolean> found = isFound(client, systemPartition(topic), true);
    return found.exceptionallyCompose(
        failure ->
            isDenial(failure)
                ? askAboutTopicInstead(client, topic)
                    .thenApply(
                        answer -> {
                          denied.add(namespace); // the broker has accepted the token itself
                          return answer;
                        })
                : found);
  }

  /** Logs nothing, and does not try again. The result is false after any failure. */
  public static CompletableFuture<Boolean> surelyExists(PulsarClient client, String topic) {
    return QuietLookup.send(client, systemPartition(topic))
        .handle((partitions, failure) -> failure == null || isDenial(failure))
        .thenCompose(
            answered ->
                answered
                    ? QuietLookup.send(client, topic)
                        .handle((partitions, failure) -> failure == null)
                    : completedFuture(false));
  }

  private static String systemPartition(String topic) {
    return "persistent://" + TopicNames.namespace(topic) + "/" + SYSTEM_PARTITION;
  }

  private CompletableFuture<Boolean> askAboutTopicInstead(PulsarClient client, String topic) {
    return isFound(client, topic, false).thenApply(unreliable -> true);
  }

  private static boolean isDenial(Throwable failure) {
    return kindOf(failure) != Kind.UNREACHABLE
        || ClientErrors.cause(failure) instanceof PulsarClientException.BrokerMetadataException;
  }

  /** Leaves all other failures to the usual lookup, which tries again and explains them. */
  private CompletableFuture<Boolean> isFoundQuietly(PulsarClient client, String topic) {
    return QuietLookup.send(client, TopicNames.full(topic))
        .thenApply(partitions -> true)
        .exceptionallyCompose(
            failure ->
                kindOf(failure) == Kind.NOT_FOUND
                    ? completedFuture(false)
                    : isFound(client, topic, false));
  }

  private CompletableFuture<Boolean> isFound(PulsarClient client, String topic, boolean create) {
    CompletableFuture<Boolean> found =
        token.explain(lookups.lookUp(client, topic, create)).thenApply(partitions -> true);
    return found.exceptionallyCompose(
        failure -> kindOf(failure) == Kind.NOT_FOUND ? completedFuture(false) : found);
  }

  private static Kind kindOf(Throwable failure) {
    return ClientErrors.openFailureKind(ClientErrors.cause(failure));
  }

  private static BrokerException missingNamespace(String topic) {
    return new BrokerException(
        Kind.NOT_FOUND,
        "the namespace "
            + TopicNames.namespace(topic)
            + " does not exist, or allows no new topics. Correct the tenant and the namespace in"
            + " the name of the topic, or create them with pulsar-admin",
        null);
  }
}
