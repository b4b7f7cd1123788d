package io.floatvalve.pulsar.internal.retry;

import io.floatvalve.Health;
import io.floatvalve.internal.admin.AdminHttp;
import io.floatvalve.internal.admin.Json;
import io.floatvalve.pulsar.internal.admin.AdminReader;
import io.floatvalve.pulsar.internal.partition.Subscription;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Reads from the admin API the policies by which the broker deletes unacknowledged messages: a
 * message TTL, a backlog quota with eviction, and the expiration of subscriptions. Without {@code
 * adminUrl}, no policy is known. Thread-safe.
 *
 * <p>The consumer uses them to avoid losing messages. It keeps a retry in memory if the TTL would
 * end before the retry is due or within a second after that. If a source or retry topic has a TTL
 * or evicts its backlog, a running consumer keeps its excess prefetched messages, because the
 * broker could delete them instead of redelivering them. Policies that threaten retries or dead
 * letters become the finding {@code harmful-policy}.
 */
public final class ExpiryPolicies {
  private final @Nullable AdminHttp admin;
  private final Subscription subscription;
  // The topics from which the consumer may ask the broker to redeliver a message.
  private volatile List<String> redelivering = List.of();
  // The topics to which the consumer republishes failed messages.
  private volatile List<String> failureTopics = List.of();

  // 0 means that there is no such policy, or that it is unknown.
  private final Map<String, Long> ttlSeconds = new ConcurrentHashMap<>();
  private volatile long subscriptionMinutes;
  private final Set<String> evicting = ConcurrentHashMap.newKeySet();

  public ExpiryPolicies(@Nullable AdminHttp admin, Subscription subscription) {
    this.admin = admin;
    this.subscription = subscription;
  }

  /** Returns the topics whose policies matter now, and forgets the others. */
  private synchronized Set<String> updateTopics() {
    List<String> redelivering = new ArrayList<>();
    List<String> failureTopics = new ArrayList<>();
    if (subscription.isSharedOrKeyShared()) {
      redelivering.addAll(subscription.topics());
    }
    if (subscription.isShared()) {
      redelivering.addAll(subscription.retryTopics());
      failureTopics.addAll(subscription.retryTopics());
    }
    if (subscription.hasDeadLetterTopic()) {
      failureTopics.add(subscription.deadLetterTopic());
    }
    this.redelivering = redelivering;
    this.failureTopics = failureTopics;
    Set<String> all = new HashSet<>(redelivering);
    all.addAll(failureTopics);
    ttlSeconds.keySet().retainAll(all);
    evicting.retainAll(all);
    return all;
  }

  /** Reads the policies. The result never fails: a policy that cannot be read keeps its value. */
  CompletableFuture<Void> read() {
    if (admin == null) {
      return CompletableFuture.completedFuture(null);
    }
    List<CompletableFuture<Void>> reading = new ArrayList<>();
    for (String topic : updateTopics()) {
      reading.add(readTtl(admin, topic));
      reading.add(readEviction(admin, topic));
    }
    if (subscription.hasDeadLetterTopic()) {
      reading.add(
          admin
              .get(namespacePath(subscription.deadLetterTopic()))
              .thenApply(namespace -> namespace.at("subscription_expiration_time_minutes"))
              .thenAccept(minutes -> subscriptionMinutes = minutes.number().orElse(0)));
    }
    return CompletableFuture.allOf(reading.toArray(CompletableFuture[]::new))
        .exceptionally(failure -> null);
  }

  /** A broker without topic policies has a TTL only for the namespace. */
  private CompletableFuture<Void> readTtl(AdminHttp http, String topic) {
    return http.get(AdminReader.adminPath(topic) + "/messageTTL?applied=true")
        .exceptionallyCompose(
            failure ->
                http.get(namespacePath(topic)).thenApply(all -> all.at("message_ttl_in_seconds")))
        .thenAccept(ttl -> ttlSeconds.put(topic, ttl.number().orElse(0)));
  }

  private CompletableFuture<Void> readEviction(AdminHttp http, String topic) {
    return http.get(AdminReader.adminPath(topic) + "/backlogQuotaMap?applied=true")
        .exceptionallyCompose(failure -> http.get(namespacePath(topic) + "/backlogQuotaMap"))
        .thenAccept(
            quotas -> {
              if (evicts(quotas.at("destination_storage"), "limitSize")
                  || evicts(quotas.at("message_age"), "limitTime")) {
                evicting.add(topic);
              } else {
                evicting.remove(topic);
              }
            });
  }

  private static boolean evicts(Json quota, String limit) {
    return quota.at("policy").text().equals("consumer_backlog_eviction")
        && quota.at(limit).number().orElse(0) > 0;
  }

  private static String namespacePath(String topic) {
    String path = AdminReader.adminPath(topic).replaceFirst("persistent", "namespaces");
    return path.substring(0, path.lastIndexOf('/'));
  }

  private long ttlOf(String topic) {
    return ttlSeconds.getOrDefault(topic, 0L);
  }

  /** Returns whether the broker may delete a retry with this delay before it is due. */
  boolean deletesRetry(String topic, Duration delay) {
    long ttl = ttlOf(topic);
    return ttl > 0 && delay.plus(Republisher.MAX_EARLY_DELIVERY).toSeconds() >= ttl;
  }

  /** Returns whether the broker may delete a message instead of redelivering it. */
  public boolean deletesRedelivered() {
    return redelivering.stream().anyMatch(topic -> evicting.contains(topic) || ttlOf(topic) > 0);
  }

  List<Health.Finding> findings() {
    List<Health.Finding> all = new ArrayList<>();
    String removeTtl = "set the message TTL of this topic to 0";
    for (String topic : subscription.retryTopics()) {
      if (subscription.retryDelays().stream().anyMatch(delay -> deletesRetry(topic, delay))) {
        all.add(
            finding(
                topic,
                "a message TTL of " + ttlOf(topic) + " s ends before a retry is due",
                removeTtl));
      }
    }
    long deadLetterTtlSeconds =
        subscription.hasDeadLetterTopic() ? ttlOf(subscription.deadLetterTopic()) : 0;
    if (deadLetterTtlSeconds > 0) {
      all.add(
          finding(
              subscription.deadLetterTopic(),
              "a message TTL of " + deadLetterTtlSeconds + " s deletes dead letters",
              removeTtl));
    }
    for (String topic : failureTopics.stream().filter(evicting::contains).toList()) {
      all.add(
          finding(
              topic,
              "a backlog quota with consumer_backlog_eviction can delete failed messages",
              "give this topic a backlog quota with the policy producer_exception"));
    }
    if (subscriptionMinutes > 0) {
      all.add(
          finding(
              subscription.deadLetterTopic(),
              "the broker deletes dead letters with their subscription if no consumer runs for "
                  + subscriptionMinutes
                  + " min",
              "set the subscription expiration time of the namespace to 0"));
    }
    return all;
  }

  private static Health.Finding finding(String topic, String problem, String advice) {
    return new Health.Finding("harmful-policy", topic, problem, advice);
  }
}
