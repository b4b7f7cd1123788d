package io.floatvalve.pulsar.internal.retry;

import io.floatvalve.Health;
import io.floatvalve.internal.admin.AdminHttp;
import io.floatvalve.internal.admin.Json;
import io.floatvalve.pulsar.internal.admin.AdminReader;
import io.floatvalve.pulsar.internal.partition.Subscription;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The policies by which the broker deletes messages, retries and dead letters, as far as the admin
 * API shows them. Thread-safe.
 */
public final class ExpiryPolicies {
  private final @Nullable AdminHttp admin;
  private final Subscription subscription;
  // 0 means that there is no such policy, or that it is unknown.
  private final Map<String, Long> retryTtlSeconds = new ConcurrentHashMap<>();
  private volatile long deadLetterTtlSeconds;
  private volatile long subscriptionMinutes;

  private final Set<String> evictingTopics = ConcurrentHashMap.newKeySet();
  private final Set<String> evictingSources = ConcurrentHashMap.newKeySet();
  private final Map<String, Long> sourceTtlSeconds = new ConcurrentHashMap<>();

  public ExpiryPolicies(@Nullable AdminHttp admin, Subscription subscription) {
    this.admin = admin;
    this.subscription = subscription;
  }

  /** Reads the policies. The result never fails: a policy that cannot be read keeps its value. */
  CompletableFuture<Void> read() {
    List<CompletableFuture<Void>> reading = new ArrayList<>();
    if (subscription.isSharedOrKeyShared()) {
      for (String topic : subscription.topics()) {
        reading.add(
            ttl(topic).thenAccept(n -> n.ifPresent(ttl -> sourceTtlSeconds.put(topic, ttl))));
        reading.add(readEviction(topic, evictingSources));
      }
    }
    if (subscription.isShared()) {
      for (String topic : subscription.retryTopics()) {
        reading.add(
            ttl(topic).thenAccept(n -> n.ifPresent(ttl -> retryTtlSeconds.put(topic, ttl))));
        reading.add(readEviction(topic, evictingTopics));
      }
    }
    if (subscription.hasDeadLetterTopic()) {
      String topic = subscription.deadLetterTopic();
      reading.add(readEviction(topic, evictingTopics));
      reading.add(
          ttl(topic).thenAccept(n -> deadLetterTtlSeconds = n.orElse(deadLetterTtlSeconds)));
      reading.add(
          number(namespacePath(topic), json -> json.at("subscription_expiration_time_minutes"))
              .thenAccept(n -> subscriptionMinutes = n.orElse(subscriptionMinutes)));
    }
    return CompletableFuture.allOf(reading.toArray(CompletableFuture[]::new));
  }

  /** A broker without topic policies answers only for the namespace. */
  private CompletableFuture<OptionalLong> ttl(String topic) {
    return number(AdminReader.adminPath(topic) + "/messageTTL?applied=true", json -> json)
        .thenCompose(
            own ->
                own.isPresent()
                    ? CompletableFuture.completedFuture(own)
                    : number(namespacePath(topic), json -> json.at("message_ttl_in_seconds")));
  }

  private CompletableFuture<Void> readEviction(String topic, Set<String> evicting) {
    AdminHttp http = admin;
    if (http == null) {
      return CompletableFuture.completedFuture(null);
    }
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
            })
        .exceptionally(failure -> null);
  }

  private static boolean evicts(Json quota, String limit) {
    return quota.at("policy").text().equals("consumer_backlog_eviction")
        && quota.at(limit).number().orElse(0) > 0;
  }

  private static String namespacePath(String topic) {
    String path = AdminReader.adminPath(topic).replaceFirst("persistent", "namespaces");
    return path.substring(0, path.lastIndexOf('/'));
  }

  private CompletableFuture<OptionalLong> number(String path, UnaryOperator<Json> field) {
    return admin == null
        ? CompletableFuture.completedFuture(OptionalLong.empty())
        : admin
            .get(path)
            .thenApply(json -> OptionalLong.of(field.apply(json).number().orElse(0)))
            .exceptionally(failure -> OptionalLong.empty());
  }

  /** Returns whether the broker may delete a retry with this delay before it is due. */
  boolean deletesRetry(String topic, Duration delay) {
    long ttl = retryTtlSeconds.getOrDefault(topic, 0L);
    return ttl > 0 && delay.plus(CopySender.MAX_EARLY_DELIVERY).toSeconds() >= ttl;
  }

  /** Returns whether the broker may delete a message that a consumer returns. */
  public boolean deletesReturned() {
    return !evictingSources.isEmpty()
        || subscription.retryTopics().stream().anyMatch(evictingTopics::contains)
        || Stream.of(sourceTtlSeconds, retryTtlSeconds)
            .flatMap(ttls -> ttls.values().stream())
            .anyMatch(ttl -> ttl > 0);
  }

  List<Health.Finding> findings() {
    List<Health.Finding> all = new ArrayList<>();
    String removeTtl = "set the message TTL of this topic to 0";
    for (String topic : subscription.retryTopics()) {
      if (subscription.retryDelays().stream().anyMatch(delay -> deletesRetry(topic, delay))) {
        all.add(
            finding(
                topic,
                "a message TTL of " + retryTtlSeconds.get(topic) + " s ends before a retry is due",
                removeTtl));
      }
    }
    if (deadLetterTtlSeconds > 0) {
      all.add(
          finding(
              subscription.deadLetterTopic(),
              "a message TTL of " + deadLetterTtlSeconds + " s deletes dead letters",
              removeTtl));
    }
    for (String topic : evictingTopics) {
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
