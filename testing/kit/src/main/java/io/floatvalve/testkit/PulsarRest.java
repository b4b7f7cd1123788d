package io.floatvalve.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Manages topics and limits with a Pulsar broker's admin API.
 *
 * <p>A topic is a full name such as {@code persistent://TENANT/NAMESPACE/NAME}, or only a {@code
 * NAME} in the namespace {@code public/default}. A namespace is {@code TENANT/NAMESPACE}. Every
 * method waits up to a minute for the broker's answer. If the broker refuses the request, the
 * method throws an {@link IllegalStateException} with this answer. Thread-safe.
 */
public final class PulsarRest {
  private static final Duration LIMIT = Duration.ofMinutes(1);
  private static final Pattern TOPIC =
      Pattern.compile("(persistent|non-persistent)://([^/]+)/([^/]+)/(.+)");

  private static final int NOT_FOUND = 404;

  private final String root;
  private final String token; // empty for none
  private final HttpClient client =
      HttpClient.newBuilder()
          .version(HttpClient.Version.HTTP_1_1)
          .followRedirects(HttpClient.Redirect.NORMAL) // to the broker that owns a topic
          .connectTimeout(Duration.ofSeconds(10))
          .build();

  PulsarRest(String adminUrl) {
    this(adminUrl.replaceAll("/+$", "") + "/admin/v2/", "");
  }

  private PulsarRest(String root, String token) {
    this.root = root;
    this.token = token;
  }

  /** Returns a client for a broker that requires a token. */
  public PulsarRest withToken(String token) {
    return new PulsarRest(root, token);
  }

  /** Creates a topic without partitions. */
  public void createTopic(String topic) {
    send("PUT", topicPath(topic), "");
  }

  /** Creates a topic with partitions. */
  public void createPartitionedTopic(String topic, int partitions) {
    send("PUT", topicPath(topic) + "/partitions", Integer.toString(partitions));
  }

  /** Increases the number of partitions of a partitioned topic. */
  public void updatePartitions(String topic, int partitions) {
    send("POST", topicPath(topic) + "/partitions", Integer.toString(partitions));
  }

  /** Returns the number of partitions, or 0 if the topic is not partitioned or does not exist. */
  public int partitions(String topic) {
    HttpRequest request = request("GET", topicPath(topic) + "/partitions", "");
    HttpResponse<String> answer = exchange(request);
    return answer.statusCode() == NOT_FOUND
        ? 0
        : (int) new PulsarStats(body(request, answer)).number("partitions");
  }

  /** Deletes a topic with its partitions and subscriptions, and disconnects its clients. */
  public void deleteTopic(String topic) {
    String path = topicPath(topic) + (partitions(topic) > 0 ? "/partitions" : "");
    send("DELETE", path + "?force=true", "");
  }

  /** Unloads a topic. The broker disconnects its clients, which then look up the topic again. */
  public void unloadTopic(String topic) {
    send("PUT", topicPath(topic) + "/unload", "");
  }

  /** Creates a subscription that starts after the latest stored message. */
  public void createSubscription(String topic, String subscription) {
    send("PUT", topicPath(topic) + "/subscription/" + encode(subscription), "");
  }

  /** Creates a subscription that starts with the oldest stored message. */
  public void createSubscriptionFromFirst(String topic, String subscription) {
    send(
        "PUT",
        topicPath(topic) + "/subscription/" + encode(subscription),
        "{\"ledgerId\":-1,\"entryId\":-1,\"partitionIndex\":-1}");
  }

  /** Returns the statistics of a topic, or of a partition such as {@code NAME-partition-0}. */
  public PulsarStats topicStats(String topic) {
    return new PulsarStats(send("GET", topicPath(topic) + "/stats?getPreciseBacklog=true", ""));
  }

  /** Returns the number of entries that a subscription keeps; 0 if it does not exist. */
  public long backlog(String topic, String subscription) {
    PulsarStats stats = topicStats(topic);
    return stats.has("subscriptions", subscription)
        ? stats.number("subscriptions", subscription, "msgBacklog")
        : 0;
  }

  /** Returns the ledgers and cursors of a topic or a partition. */
  public PulsarStats internalStats(String topic) {
    return new PulsarStats(send("GET", topicPath(topic) + "/internalStats", ""));
  }

  /** Returns the broker's metrics in the text format of Prometheus. */
  public String metrics() {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create(root).resolve("/metrics/")).timeout(LIMIT).build();
    return body(request, exchange(request));
  }

  /** Creates a namespace. The tenant must exist. */
  public void createNamespace(String namespace) {
    send("PUT", namespacePath(namespace), "");
  }

  /** Returns the limits of a topic. They apply to each partition separately. */
  public PulsarLimits topicLimits(String topic) {
    return new PulsarLimits(this, PulsarLimits.Scope.TOPIC, topicPath(topic));
  }

  /** Returns the limits of a namespace. They apply to its topics without limits of their own. */
  public PulsarLimits namespaceLimits(String namespace) {
    return new PulsarLimits(this, PulsarLimits.Scope.NAMESPACE, namespacePath(namespace));
  }

  /** Returns the limits of a subscription. It supports only a dispatch rate. */
  public PulsarLimits subscriptionLimits(String topic, String subscription) {
    String path = topicPath(topic) + "/" + encode(subscription);
    return new PulsarLimits(this, PulsarLimits.Scope.SUBSCRIPTION, path);
  }

  /**
   * Sends any request, and returns the body of the answer.
   *
   * @param path the URL-encoded path after {@code /admin/v2/}
   * @param json the body of the request; empty for none
   */
  public String send(String method, String path, String json) {
    HttpRequest request = request(method, path, json);
    return body(request, exchange(request));
  }

  private HttpRequest request(String method, String path, String json) {
    HttpRequest.BodyPublisher body =
        json.isEmpty()
            ? HttpRequest.BodyPublishers.noBody()
            : HttpRequest.BodyPublishers.ofString(json, UTF_8);
    HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(root + path));
    if (!token.isEmpty()) {
      request.header("Authorization", "Bearer " + token);
    }
    return request
        .method(method, body)
        .header("Content-Type", "application/json")
        .timeout(LIMIT)
        .build();
  }

  private HttpResponse<String> exchange(HttpRequest request) {
    try {
      return client.send(request, HttpResponse.BodyHandlers.ofString(UTF_8));
    } catch (IOException e) {
      throw new UncheckedIOException(request.method() + " " + request.uri(), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException("interrupted in " + request.uri(), e);
    }
  }

  private static String body(HttpRequest request, HttpResponse<String> answer) {
    if (answer.statusCode() / 100 != 2) {
      throw new IllegalStateException(
          "%s %s was answered with status %s: %s"
              .formatted(request.method(), request.uri(), answer.statusCode(), answer.body()));
    }
    return answer.body();
  }

  private static String topicPath(String topic) {
    String full = topic.contains("://") ? topic : "persistent://public/default/" + topic;
    Matcher parts = TOPIC.matcher(full);
    if (!parts.matches()) {
      throw new IllegalArgumentException("not a topic name: " + topic);
    }
    return parts.group(1)
        + "/"
        + encode(parts.group(2))
        + "/"
        + encode(parts.group(3))
        + "/"
        + encode(parts.group(4));
  }

  private static String namespacePath(String namespace) {
    int slash = namespace.indexOf('/');
    if (slash < 1 || slash != namespace.lastIndexOf('/') || slash == namespace.length() - 1) {
      throw new IllegalArgumentException(
          "a namespace must have the form TENANT/NAMESPACE, but is " + namespace);
    }
    return "namespaces/" + namespace;
  }

  private static String encode(String part) {
    return URLEncoder.encode(part, UTF_8).replace("+", "%20");
  }
}
