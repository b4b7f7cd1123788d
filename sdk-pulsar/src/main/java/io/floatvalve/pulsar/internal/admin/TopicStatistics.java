package io.floatvalve.pulsar.internal.admin;

import io.floatvalve.internal.admin.Json;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * The admin API's statistics of one topic, and the limits that apply to it.
 *
 * @param nanos the {@link System#nanoTime} of the response
 */
record TopicStatistics(Json stats, OptionalLong unackedLimit, PublishLimit limit, long nanos) {
  private static final List<String> DISPATCH_THROTTLE_COUNTERS =
      List.of(
          "dispatchThrottledMsgEventsBySubscriptionLimit",
          "dispatchThrottledBytesEventsBySubscriptionLimit",
          "dispatchThrottledMsgEventsByTopicLimit",
          "dispatchThrottledBytesEventsByTopicLimit",
          "dispatchThrottledMsgEventsByBrokerLimit",
          "dispatchThrottledBytesEventsByBrokerLimit");

  /*
   * When the broker stops reading from a connection, it increases `publishRateLimitedTimes` of each
   * topic with a producer on this connection. The reason can be the rate limit of only one of them,
   * or too many pending publishes. So a topic counts as throttled only if it has a publish limit
   * and its publish rate is close to this limit. The broker resets the counter about once a minute.
   */
  private static final double NEAR_THE_LIMIT = 0.8;

  /** The maximum publish rate of a topic, in messages and bytes per second; 0 means no limit. */
  record PublishLimit(double messages, double bytes) {
    static final PublishLimit NONE = new PublishLimit(0, 0);

    static PublishLimit of(Json json) {
      return new PublishLimit(
          limitOf(json.at("publishThrottlingRateInMsg")),
          limitOf(json.at("publishThrottlingRateInByte")));
    }

    private static double limitOf(Json number) {
      return Math.max(0, number.number().orElse(0));
    }

    PublishLimit multipliedBy(long partitions) {
      return new PublishLimit(messages * partitions, bytes * partitions);
    }

    boolean isNone() {
      return messages == 0 && bytes == 0;
    }

    boolean isNear(long count, long size, double seconds) {
      return (messages > 0 && count >= NEAR_THE_LIMIT * messages * seconds)
          || (bytes > 0 && size >= NEAR_THE_LIMIT * bytes * seconds);
    }
  }

  Json subscription(@Nullable String group) {
    return subscriptionIn(stats, group);
  }

  private static Json subscriptionIn(Json topic, @Nullable String group) {
    return topic.at("subscriptions").at(group == null ? "" : group);
  }

  /**
   * A blocked consumer has over half the limit of unacknowledged messages, which may be unknown.
   */
  boolean mayBlockConsumers(@Nullable String group) {
    long most = unackedLimit.orElse(1);
    return most > 0 && subscription(group).at("unackedMessages").number().orElse(0) > most / 2;
  }

  /** Returns the statistics of a consumer in a partition that has blocked it. */
  Optional<Json> blockedInPartition(@Nullable String group, String consumerName) {
    return stats.at("partitions").fields().values().stream()
        .flatMap(each -> subscriptionIn(each, group).at("consumers").elements().stream())
        .filter(each -> each.at("blockedConsumerOnUnackedMsgs").isTrue())
        .filter(each -> each.at("consumerName").text().equals(consumerName))
        .findFirst();
  }

  /** Returns how often the broker has throttled the consumers since an earlier response. */
  long dispatchThrottledSince(TopicStatistics before, @Nullable String group) {
    return Math.max(0, dispatchThrottled(group) - before.dispatchThrottled(group));
  }

  private long dispatchThrottled(@Nullable String group) {
    return DISPATCH_THROTTLE_COUNTERS.stream()
        .mapToLong(field -> subscription(group).at(field).number().orElse(0))
        .sum();
  }

  /**
   * Returns how often the broker has throttled publishers since an earlier response. Returns 0 if
   * the publish rate was far below the limit, because the pauses then had another reason.
   */
  long publishThrottledSince(TopicStatistics before) {
    long pauses = growth("publishRateLimitedTimes", before);
    double seconds = (nanos - before.nanos) / 1e9;
    if (seconds <= 0
        || !limit.isNear(
            growth("msgInCounter", before), growth("bytesInCounter", before), seconds)) {
      return 0;
    }
    return pauses < 0 ? number("publishRateLimitedTimes") : pauses;
  }

  private long growth(String field, TopicStatistics before) {
    return number(field) - before.number(field);
  }

  long number(String field) {
    return stats.at(field).number().orElse(0);
  }
}
