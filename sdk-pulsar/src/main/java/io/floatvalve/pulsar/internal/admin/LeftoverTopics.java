package io.floatvalve.pulsar.internal.admin;

import static java.util.concurrent.CompletableFuture.completedFuture;
import static java.util.concurrent.CompletableFuture.failedFuture;

import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.pulsar.internal.client.ClientErrors;
import io.floatvalve.pulsar.internal.client.TopicNames;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import org.apache.pulsar.client.api.PulsarClient;

/**
 * Knows the topics that the broker has created for a subscription which it then rejected. Such a
 * topic confirms messages but keeps none, so publishers must treat it as missing. A topic that
 * existed before is never one of them, because it can have other subscriptions. Thread-safe.
 */
public final class LeftoverTopics {
  private static final CompletableFuture<Optional<Leftover>> NONE =
      completedFuture(Optional.empty());

  /** Finds out whether the list of its namespace lacks a topic. The result is false if unknown. */
  public interface Listing {
    CompletableFuture<Boolean> isMissing(PulsarClient client, String topic);
  }

  /**
   * A topic and its rejected subscription.
   *
   * @param listed false if the broker has only stored the number of its partitions
   */
  private record Leftover(String topic, String subscription, boolean listed) {
    String explain() {
      return "The broker has created the topic "
          + topic
          + ", but rejected its subscription '"
          + subscription
          + "'. Such a topic confirms messages but keeps none, so this Messaging does not publish"
          + " there. Create that subscription, or delete the topic before others publish to it";
    }
  }

  private final Listing listing;

  /** An entry is incomplete while the topic may be getting its first subscription. */
  private final Map<String, CompletableFuture<Optional<Leftover>>> topics =
      new ConcurrentHashMap<>();

  public LeftoverTopics(Listing listing) {
    this.listing = listing;
  }

  /**
   * Runs a request that creates a subscription. If that leaves a topic behind, the failure says so.
   *
   * @param partitions the result of a lookup that may create the topic
   */
  public CompletableFuture<Void> subscribe(
      PulsarClient client,
      String name,
      List<String> partitions,
      String subscription,
      Supplier<CompletableFuture<Void>> request) {
    String topic = TopicNames.withoutPartition(name);
    Attempt attempt = new Attempt(client, topic, !partitions.contains(topic), subscription);
    return attempt.run(request);
  }

  private final class Attempt {
    private final PulsarClient client;
    private final String topic;
    private final boolean partitioned;
    private final String subscription;
    private final CompletableFuture<Optional<Leftover>> verdict = new CompletableFuture<>();

    Attempt(PulsarClient client, String topic, boolean partitioned, String subscription) {
      this.client = client;
      this.topic = topic;
      this.partitioned = partitioned;
      this.subscription = subscription;
    }

    CompletableFuture<Void> run(Supplier<CompletableFuture<Void>> request) {
      topics.putIfAbsent(topic, verdict);
      return listing
          .isMissing(client, topic)
          .thenCompose(isNew -> send(request, isNew))
          .whenComplete((nothing, failure) -> dismiss());
    }

    private CompletableFuture<Void> send(Supplier<CompletableFuture<Void>> request, boolean isNew) {
      if (!isNew) {
        dismiss();
      }
      return request
          .get()
          .thenRun(() -> forget(topic))
          .exceptionallyCompose(failure -> explain(ClientErrors.cause(failure)));
    }

    /** Has no effect once the topic is known to be left over. */
    private void dismiss() {
      if (verdict.complete(Optional.empty())) {
        topics.remove(topic, verdict);
      }
    }

    private CompletableFuture<Void> explain(Throwable cause) {
      Kind kind = ClientErrors.openFailureKind(cause);
      if (kind == Kind.UNREACHABLE || kind == Kind.CLOSED) {
        return failedFuture(cause);
      }
      return (verdict.isDone() ? completedFuture(null) : judge())
          .thenRun(this::dismiss)
          .thenCompose(nothing -> isUsable(client, topic))
          .thenCompose(usable -> failedFuture(withExplanation(kind, cause)));
    }

    /** Lists twice, because the first result can be shared with a request that began earlier. */
    private CompletableFuture<?> judge() {
      return listing
          .isMissing(client, topic)
          .thenCompose(
              missing -> missing ? listing.isMissing(client, topic) : completedFuture(false))
          .thenAccept(
              missing -> {
                if (partitioned || !missing) {
                  verdict.complete(Optional.of(new Leftover(topic, subscription, !missing)));
                }
              });
    }

    private Throwable withExplanation(Kind kind, Throwable cause) {
      return describe(topic)
          .<Throwable>map(
              why -> new BrokerException(kind, ClientErrors.describe(cause) + ". " + why, cause))
          .orElse(cause);
    }
  }

  /** The result is false if the topic is left over, and still lacks its subscription. */
  public CompletableFuture<Boolean> isUsable(PulsarClient client, String name) {
    return entryOf(name)
        .thenCompose(
            known ->
                known.isEmpty() ? completedFuture(true) : forgetIfRepaired(client, known.get()));
  }

  /** Returns why {@link #isUsable} has said no. Does not ask the broker. */
  public Optional<String> describe(String name) {
    return entryOf(name).getNow(Optional.empty()).map(Leftover::explain);
  }

  private CompletableFuture<Optional<Leftover>> entryOf(String name) {
    return topics.getOrDefault(TopicNames.withoutPartition(TopicNames.full(name)), NONE);
  }

  private CompletableFuture<Boolean> forgetIfRepaired(PulsarClient client, Leftover leftover) {
    return isRepaired(client, leftover)
        .thenApply(
            repaired -> {
              if (repaired) {
                forget(leftover.topic());
              }
              return repaired;
            });
  }

  /** A role that may not consume cannot see a subscription, but it sees the partitions appear. */
  private CompletableFuture<Boolean> isRepaired(PulsarClient client, Leftover leftover) {
    return leftover.listed()
        ? Seek.requireSubscription(client, leftover.topic(), leftover.subscription())
            .handle((nothing, failure) -> failure == null)
        : listing.isMissing(client, leftover.topic()).thenApply(missing -> !missing);
  }

  /** Must be called when a topic has a subscription, or the application wants it without one. */
  public void forget(String name) {
    var known = topics.remove(TopicNames.withoutPartition(name));
    if (known != null) {
      known.complete(Optional.empty());
    }
  }
}
