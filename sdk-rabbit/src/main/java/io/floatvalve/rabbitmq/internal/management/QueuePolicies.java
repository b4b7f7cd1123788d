package io.floatvalve.rabbitmq.internal.management;

import io.floatvalve.Health;
import io.floatvalve.internal.admin.AdminHttp;
import io.floatvalve.internal.admin.Json;
import io.floatvalve.internal.admin.RefreshingCache;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;

/**
 * Reads the policies of queues from the management API, because AMQP does not show them. A policy
 * can delete messages by a TTL, a length limit or a delivery limit, so consumers and replays adapt
 * to it, and a policy that can delete retries or dead letters is a health finding. Results are
 * cached and refreshed in the background.
 *
 * <p>A changed policy can stay unknown for 30 seconds.
 */
public final class QueuePolicies {
  private static final String POLICY = "effective_policy_definition";
  private static final Duration INTERVAL = Duration.ofSeconds(5);
  private static final long HARMLESS_DELIVERY_LIMIT = 100_000;

  private final RefreshingCache<String, Json> queues;

  QueuePolicies(AdminHttp http, String virtualHost) {
    String path = "/api/queues/" + AdminHttp.encoded(virtualHost) + "/";
    this.queues =
        new RefreshingCache<>(
            INTERVAL, Duration.ofMinutes(5), queue -> read(http, path + AdminHttp.encoded(queue)));
  }

  /**
   * The statistics of a new queue lack the policy for some seconds. RabbitMQ 4.2 names it at once
   * in an answer without statistics, but 3.10 and 4.1 never do.
   */
  private static CompletableFuture<Json> read(AdminHttp http, String path) {
    return http.get(path + "?disable_stats=true")
        .thenCompose(
            queue ->
                queue.at(POLICY).exists()
                    ? CompletableFuture.completedFuture(queue)
                    : http.get(path));
  }

  /** Returns whether the last answer names the policy of a queue, or its absence. Does not wait. */
  public boolean isKnown(String queue) {
    return queues.of(queue).filter(last -> last.value().at(POLICY).exists()).isPresent();
  }

  /** Returns whether a request for the policy of a queue has neither succeeded nor failed yet. */
  public boolean isBeingRead(String queue) {
    return queues.isRequesting(queue);
  }

  /** Requests the policy of a queue, unless the last answer is recent. Does not wait. */
  public void refresh(String queue) {
    var unused = queues.of(queue);
  }

  /** Returns the findings from the last answer about a queue. Causes no request. */
  public List<Health.Finding> findings(String queue) {
    List<String> rules =
        queues.last(queue).map(last -> harmfulRules(last.value())).orElse(List.of());
    return rules.isEmpty()
        ? List.of()
        : List.of(
            new Health.Finding(
                "harmful-policy",
                "queue '" + queue + "'",
                "a policy can remove failed messages: " + String.join(", ", rules),
                "exclude the queue from the pattern of the policy or operator policy"));
  }

  /**
   * Returns whether the queue's policy or arguments have a key, by the last answer. Does not wait.
   */
  public boolean has(String queue, String key) {
    return queues
        .of(queue)
        .map(last -> last.value())
        .filter(
            json ->
                json.at(POLICY).at(key).exists() || json.at("arguments").at("x-" + key).exists())
        .isPresent();
  }

  /** Returns a number of the queue's policy, from the last answer. Does not wait. */
  public OptionalLong value(String queue, String key) {
    return queues
        .of(queue)
        .map(last -> last.value().at(POLICY).at(key).number())
        .orElse(OptionalLong.empty());
  }

  private static List<String> harmfulRules(Json queue) {
    Json policy = queue.at(POLICY);
    List<String> keys = new ArrayList<>(List.of("message-ttl", "expires"));
    if (queue.at("type").text().equals("quorum")
        && policy.at("delivery-limit").number().orElse(0) < HARMLESS_DELIVERY_LIMIT) {
      keys.add("delivery-limit");
    }
    if (dropsWhenFull(policy.at("overflow"), queue.at("arguments").at("x-overflow"))) {
      keys.addAll(List.of("max-length", "max-length-bytes"));
    }
    return keys.stream()
        .filter(key -> policy.at(key).number().orElse(-1) >= 0)
        .map(key -> key + " " + policy.at(key).number().orElseThrow())
        .toList();
  }

  /** Assumes the worse of both, because precedence depends on the version and the queue type. */
  private static boolean dropsWhenFull(Json policy, Json argument) {
    return (!policy.exists() && !argument.exists())
        || policy.text().equals("drop-head")
        || argument.text().equals("drop-head");
  }
}
