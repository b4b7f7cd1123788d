package io.floatvalve.internal.health.rules;

import static io.floatvalve.internal.health.TextFormat.count;
import static io.floatvalve.internal.health.TextFormat.time;
import static io.floatvalve.internal.health.rules.ConsumerThresholds.SHORT_SILENCE;

import io.floatvalve.internal.health.BrokerStatistics;
import io.floatvalve.internal.health.BrokerStatistics.Member;
import io.floatvalve.internal.health.BrokerStatistics.Spread;
import io.floatvalve.internal.health.ConsumerSnapshot;
import io.floatvalve.internal.health.ConsumerStatus;
import io.floatvalve.internal.health.Finding;
import io.floatvalve.internal.spi.Ordering;
import java.util.List;
import java.util.Optional;

/**
 * The rules of {@link ConsumerRules} about sharing a queue or subscription with other consumers,
 * which can hold back messages or break their order. They need the statistics of the broker.
 */
final class SharingRules {
  private static final int MIN_UNACKED_ELSEWHERE = 32;

  private SharingRules() {}

  static Optional<Finding> keysDraining(ConsumerSnapshot s) {
    BrokerStatistics view = s.view();
    if (view == null || view.drainingKeys().orElse(0) == 0) {
      return Optional.empty();
    }
    String holder = view.drainingHolder();
    return Optional.of(
        new Finding(
            "keys-draining",
            view.drainingKeys().getAsLong()
                + " key ranges are not delivered until "
                + (holder.isEmpty() ? "another consumer" : "consumer " + holder)
                + " acknowledges "
                + view.drainingUnacked().orElse(0)
                + " messages",
            List.of(s.undelivered() + " messages wait at the broker"),
            "acknowledge the messages of that consumer, or close it"));
  }

  static Optional<Finding> otherConsumerHasMessages(ConsumerSnapshot s) {
    BrokerStatistics view = s.view();
    if (view == null
        || !s.looksIdle(SHORT_SILENCE)
        || view.mayBeStandby()
        || view.undelivered().orElse(1) > 0) {
      return Optional.empty();
    }
    Member busiest = null;
    for (Member each : view.consumers()) {
      if (!each.own()
          && each.unacked().orElse(0) >= MIN_UNACKED_ELSEWHERE
          && (busiest == null || each.unacked().orElse(0) > busiest.unacked().orElse(0))) {
        busiest = each;
      }
    }
    if (busiest == null) {
      return Optional.empty();
    }
    boolean batchTooLarge = busiest.unusedPrefetch().orElse(0) < 0;
    return Optional.of(
        new Finding(
            "other-consumer-has-messages",
            "consumer "
                + busiest.name()
                + " has received "
                + busiest.unacked().orElse(0)
                + " of "
                + view.backlog().orElse(0)
                + " messages and not acknowledged them, so none is left for this consumer",
            List.of(
                "this consumer received nothing for " + time(s.since().arrived()),
                batchTooLarge
                    ? "the other consumer received a batch that was larger than its prefetch"
                    : "the prefetch of this consumer allows "
                        + s.status().buffer().unusedPrefetch()
                        + " more messages"),
            batchTooLarge
                ? "publish smaller batches, because the broker sends each batch to a single"
                    + " consumer"
                : "lower the prefetch or the receiver queue of that consumer"));
  }

  static Optional<Finding> orderNotKept(ConsumerSnapshot s) {
    Ordering ordering = s.limits().ordering();
    BrokerStatistics view = s.view();
    if (view == null || view.consumers().size() < 2 || ordering == Ordering.NONE) {
      return Optional.empty();
    }
    boolean contradicts =
        view.spread() == Spread.SHARED
            || (ordering == Ordering.TOTAL && view.spread() == Spread.BY_KEY);
    if (!contradicts) {
      return Optional.empty();
    }
    return Optional.of(
        new Finding(
            "order-not-kept",
            "messages are not kept in order, although this consumer uses "
                + (ordering == Ordering.TOTAL ? "ordered()" : "orderedBy(...)")
                + ": the broker distributes them to "
                + view.consumers().size()
                + " consumers",
            List.of(
                "this consumer received "
                    + count(s.recently(ConsumerStatus::polled), "message")
                    + " in the last seconds"),
            "let the broker deliver to one consumer at a time (Pulsar: Key_Shared or Failover;"
                + " RabbitMQ: single active consumer)"));
  }
}
