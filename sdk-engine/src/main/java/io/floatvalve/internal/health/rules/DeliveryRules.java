package io.floatvalve.internal.health.rules;

import static io.floatvalve.internal.health.TextFormat.time;
import static io.floatvalve.internal.health.rules.ConsumerThresholds.MIN_SILENCE;

import io.floatvalve.internal.health.BrokerStatistics;
import io.floatvalve.internal.health.BrokerStatistics.Member;
import io.floatvalve.internal.health.ConsumerSnapshot;
import io.floatvalve.internal.health.ConsumerStatus;
import io.floatvalve.internal.health.ConsumerStatus.State;
import io.floatvalve.internal.health.Finding;
import io.floatvalve.internal.health.Throttle;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * The rules of {@link ConsumerRules} that explain why the broker delivers too few messages: it
 * throttles them, the prefetch is used up, or it sends none for an unknown reason.
 */
final class DeliveryRules {
  private DeliveryRules() {}

  static Optional<Finding> deliveryThrottled(ConsumerSnapshot s) {
    OptionalLong reported = s.view() == null ? OptionalLong.empty() : s.view().dispatchThrottled();
    boolean confirmed = reported.orElse(0) > 0 || s.throttle().level() == Throttle.Level.CONFIRMED;
    if ((!confirmed && !s.throttle().isLikely()) || HandlerRules.isSaturated(s)) {
      return Optional.empty();
    }
    String evidence =
        reported.orElse(0) > 0
            ? "a rate limit of the broker has delayed " + reported.getAsLong() + " deliveries"
            : s.throttle().evidence();
    return Optional.of(
        new Finding(
            "delivery-throttled",
            "the broker limits the rate of deliveries"
                + (confirmed ? ": " : ", or is overloaded: ")
                + evidence,
            List.of(
                "messages arrive slowly, although the prefetch allows "
                    + s.status().buffer().unusedPrefetch()
                    + " more",
                "messages are " + time(s.recent().age().p50()) + " old when they arrive (median)"),
            "raise the dispatch rate of the topic or subscription"
                + (confirmed ? "" : ". If it has none, check the broker's load")));
  }

  static Optional<Finding> prefetchUsedUp(ConsumerSnapshot s) {
    ConsumerStatus status = s.status();
    OptionalLong undelivered = s.view() == null ? OptionalLong.empty() : s.view().undelivered();
    boolean isUsedUp = s.stillUndelivered() > 0 && unusedAtBroker(s) <= 0;
    if (s.status().state() != State.RUNNING
        || status.buffer().prefetch() <= 0
        || status.allWaiting() > 0
        || (!s.limits().pulls() && status.handlers().calls() >= s.limits().concurrency())
        || status.inHandlers() + status.republishing() >= s.limits().maxHandlers()
        || !s.hasLasted(s.since().arrived(), MIN_SILENCE)
        || (status.buffer().unusedPrefetch() > 0 && !isUsedUp)
        || (undelivered.isPresent() && undelivered.getAsLong() == 0)
        || isBlocked(s)) {
      return Optional.empty();
    }
    long left = isUsedUp ? unusedAtBroker(s) : status.buffer().unusedPrefetch();
    return Optional.of(
        new Finding(
            "prefetch-used-up",
            "the broker may send "
                + Math.max(0, left)
                + " more messages (prefetch "
                + status.buffer().prefetch()
                + "), although no message waits in memory"
                + (left < 0 ? "; a batch was larger than the prefetch" : ""),
            List.of(
                "no message arrived for " + time(s.since().arrived()),
                s.recent().broken() + " messages could not be read in the last seconds"),
            s.recent().broken() > 0
                ? "look in the log for the reason: the size, the encryption or the compression"
                : "raise prefetch above the size of the largest batch, or publish smaller"
                    + " batches"));
  }

  static Optional<Finding> brokerNotDelivering(ConsumerSnapshot s) {
    BrokerStatistics view = s.view();
    if (view == null
        || s.dueAtBroker() == 0
        || s.status().buffer().unusedPrefetch() <= 0
        || unusedAtBroker(s) <= 0 // the rule `prefetchUsedUp` reports this problem
        || !s.looksIdle(MIN_SILENCE)
        || isBlocked(s)
        || view.mayBeStandby()
        || view.drainingKeys().orElse(0) > 0
        || view.dispatchThrottled().orElse(0) > 0) {
      return Optional.empty();
    }

    return Optional.of(
        new Finding(
            "broker-not-delivering",
            "the broker has "
                + s.undelivered()
                + " messages and delivers none, although the prefetch allows "
                + s.status().buffer().unusedPrefetch(),
            List.of(
                "no message arrived for " + time(s.since().arrived()), "source: " + view.source()),
            "check whether the messages were published with a delay; otherwise look at the log of"
                + " the broker for this queue or subscription"));
  }

  /** Returns how many more messages the broker says it may send; a large number if unknown. */
  private static long unusedAtBroker(ConsumerSnapshot s) {
    Member own = s.own();
    return own == null ? Long.MAX_VALUE : own.unusedPrefetch().orElse(Long.MAX_VALUE);
  }

  private static boolean isBlocked(ConsumerSnapshot s) {
    Member own = s.own();
    return own != null && own.blockedOnUnacked();
  }
}
