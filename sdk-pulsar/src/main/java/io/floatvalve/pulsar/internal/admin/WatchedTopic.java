package io.floatvalve.pulsar.internal.admin;

import io.floatvalve.internal.admin.Json;
import io.floatvalve.pulsar.internal.admin.TopicStatistics.PublishLimit;
import io.floatvalve.pulsar.internal.client.ClientErrors;
import java.time.Duration;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the statistics of one topic up to date for one subscription, or for its publishers. With
 * many topics, a request can wait for minutes in {@link AdminRequests}. So a response does not
 * expire while the next request waits, and the topic's settings are then read less often than its
 * statistics. Thread-safe.
 */
final class WatchedTopic {
  /**
   * With an interval of 2 s, a response stays valid for three polls, so one failed poll leaves no
   * gap.
   */
  private static final int MAX_AGE_IN_INTERVALS = 8;

  private static final int MAX_USES_OF_SETTINGS = 12;
  private static final String NO_ANSWER = "no answer yet";

  /**
   * A response, and how often the broker has throttled clients since the one before.
   *
   * @param countedNanos the earliest time at which the broker can have counted
   */
  record Reading(
      TopicStatistics topic, long dispatchThrottled, long publishThrottled, long countedNanos) {}

  private record Settings(long partitions, OptionalLong unackedLimit, PublishLimit limit) {}

  private final AdminRequests requests;
  private final String path;
  private final @Nullable String group;
  private final long intervalNanos;

  // The lock of this object guards the following fields.
  private @Nullable Reading last;
  private @Nullable Settings settings;
  private int usesOfSettings;
  private boolean requesting;
  private long requestedNanos;
  private long endedNanos = System.nanoTime();
  private int failuresInARow;
  private String whyEmpty = NO_ANSWER;

  WatchedTopic(AdminRequests requests, String path, @Nullable String group, Duration interval) {
    this.requests = requests;
    this.path = path;
    this.group = group;
    this.intervalNanos = interval.toNanos();
    this.requestedNanos = endedNanos - intervalNanos;
  }

  /**
   * Returns the last response, or null, and requests a new one if that is due. Does not wait.
   *
   * @param caller see {@link AdminRequests#get}
   */
  @Nullable Reading read(Object caller, boolean withUnackedLimit) {
    Reading known;
    boolean first;
    synchronized (this) {
      long now = System.nanoTime();
      if (last != null && (!requesting || failuresInARow > 0) && isOld(last.topic().nanos(), now)) {
        last = null;
      }
      known = last;
      if (requesting || now - requestedNanos < intervalNanos) {
        return known;
      }
      requesting = true;
      requestedNanos = now;
      // One topic without a response hides the sum of all.
      first = failuresInARow == 1 || (failuresInARow == 0 && last == null);
    }
    var unused =
        request(each -> requests.get(caller, first, each), withUnackedLimit)
            .whenComplete(this::endRequest);
    return known;
  }

  synchronized String whyEmpty() {
    return whyEmpty;
  }

  synchronized boolean isAbandoned(long now) {
    return !requesting && isOld(endedNanos, now);
  }

  private boolean isOld(long nanos, long now) {
    return now - nanos > MAX_AGE_IN_INTERVALS * intervalNanos;
  }

  private synchronized void endRequest(
      @Nullable TopicStatistics topic, @Nullable Throwable failure) {
    requesting = false;
    endedNanos = System.nanoTime();
    if (topic == null) {
      failuresInARow++;
      settings = null; // the topic may have been created again, with partitions
      whyEmpty = String.valueOf(ClientErrors.cause(failure).getMessage());
      return;
    }
    failuresInARow = 0;
    whyEmpty = NO_ANSWER;
    TopicStatistics before = last == null ? topic : last.topic();
    long counted =
        endedNanos - Math.min(endedNanos - requestedNanos, AdminReader.TIMEOUT.toNanos());
    last =
        new Reading(
            topic,
            topic.dispatchThrottledSince(before, group),
            topic.publishThrottledSince(before),
            counted);
  }

  private CompletableFuture<TopicStatistics> request(
      Function<String, CompletableFuture<Json>> get, boolean withUnackedLimit) {
    Settings known = requests.isBusy() ? reuseSettings() : null;
    if (known != null) {
      return requestStatistics(get, known);
    }
    return requestSettings(get, withUnackedLimit)
        .thenCompose(
            read -> {
              remember(read);
              return requestStatistics(get, read);
            });
  }

  private synchronized @Nullable Settings reuseSettings() {
    return ++usesOfSettings < MAX_USES_OF_SETTINGS ? settings : null;
  }

  private synchronized void remember(Settings read) {
    settings = read;
    usesOfSettings = 0;
  }

  private CompletableFuture<TopicStatistics> requestStatistics(
      Function<String, CompletableFuture<Json>> get, Settings known) {
    PublishLimit limit = known.limit().multipliedBy(Math.max(1, known.partitions()));
    String partitioned = "/partitioned-stats?perPartition=" + needsEachPartition();
    return get.apply(path + (known.partitions() > 0 ? partitioned : "/stats"))
        .thenApply(
            stats -> new TopicStatistics(stats, known.unackedLimit(), limit, System.nanoTime()));
  }

  /**
   * The totals show only whether the last partition has blocked a consumer. The statistics of all
   * partitions are much larger, so a request after a failure leaves them out.
   */
  private synchronized boolean needsEachPartition() {
    return last != null && failuresInARow == 0 && last.topic().mayBlockConsumers(group);
  }

  private CompletableFuture<Settings> requestSettings(
      Function<String, CompletableFuture<Json>> get, boolean withUnackedLimit) {
    var partitions =
        get.apply(path + "/partitions").thenApply(json -> json.at("partitions").number().orElse(0));
    if (group == null) {
      return partitions.thenCombine(
          requestPublishLimit(get),
          (count, limit) -> new Settings(count, OptionalLong.empty(), limit));
    }
    CompletableFuture<OptionalLong> unacked =
        withUnackedLimit
            ? get.apply(path + "/maxUnackedMessagesOnConsumer?applied=true")
                .handle((json, error) -> error == null ? json.number() : OptionalLong.empty())
            : CompletableFuture.completedFuture(OptionalLong.empty());
    return partitions.thenCombine(
        unacked, (count, limit) -> new Settings(count, limit, PublishLimit.NONE));
  }

  /**
   * A topic without its own limit has that of its namespace. The result is {@link
   * PublishLimit#NONE} if there is no limit, or if the token does not allow the request.
   */
  private CompletableFuture<PublishLimit> requestPublishLimit(
      Function<String, CompletableFuture<Json>> get) {
    Function<String, CompletableFuture<PublishLimit>> limitAt =
        owner ->
            get.apply(owner + "/publishRate")
                .handle((json, error) -> error == null ? PublishLimit.of(json) : PublishLimit.NONE);
    String namespace =
        path.replaceFirst("^/admin/v2/[^/]+/([^/]+/[^/]+)/.*$", "/admin/v2/namespaces/$1");
    return limitAt
        .apply(path)
        .thenCompose(
            own ->
                own.isNone() ? limitAt.apply(namespace) : CompletableFuture.completedFuture(own));
  }
}
