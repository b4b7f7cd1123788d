package io.floatvalve.internal.health.rules;

import static io.floatvalve.internal.health.TextFormat.count;
import static io.floatvalve.internal.health.TextFormat.percent;
import static io.floatvalve.internal.health.TextFormat.rate;
import static io.floatvalve.internal.health.TextFormat.time;

import io.floatvalve.internal.base.TimeText;
import io.floatvalve.internal.health.Finding;
import io.floatvalve.internal.rate.Peaks;
import io.floatvalve.internal.spi.BrokerException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** The findings that both publishers and consumers can have. */
public final class CommonFindings {
  public static final double NEAR_LIMIT_SHARE = 0.8;

  private CommonFindings() {}

  /** {@code failure} is the kind of error at the last attempt to connect, or null. */
  static Finding notConnected(
      String lastLoss, BrokerException.@Nullable Kind failure, long reopened) {
    BrokerException.Kind kind = failure == null ? BrokerException.Kind.UNREACHABLE : failure;
    return new Finding(
        "not-connected",
        switch (kind) {
              case UNREACHABLE -> "not connected to the broker: ";
              case UNAVAILABLE -> "a part of the broker is unavailable: ";
              case INVALID, UNSAFE -> "cannot open the connection or channel: ";
              default -> "the broker refuses the connection or channel: ";
            }
            + (lastLoss.isEmpty() ? "connecting" : lastLoss),
        List.of("reconnected " + count(reopened, "time") + " before"),
        switch (kind) {
          case NOT_FOUND, NO_ROUTE ->
              "create the missing queue, exchange or topic, or correct its name; Floatvalve"
                  + " keeps trying";
          case REFUSED ->
              "correct the user, the password or the permissions; Floatvalve keeps trying";
          case CONFLICT ->
              "close the other consumer if it is exclusive, or use the properties that the queue or"
                  + " topic has; Floatvalve keeps trying";
          case UNAVAILABLE -> "start the node that is down; Floatvalve keeps trying";
          case AT_LIMIT -> "raise the limit that the error names; Floatvalve keeps trying";
          case INVALID, UNSAFE -> "correct the settings, then restart the application";
          case UNREACHABLE, CLOSED ->
              "check the error above, the address and the network; Floatvalve keeps trying to"
                  + " connect";
        });
  }

  static Optional<Finding> rateLimitNear(@Nullable Peaks peaks) {
    if (peaks == null || peaks.share() < NEAR_LIMIT_SHARE) {
      return Optional.empty();
    }
    String when =
        peaks.isPerSecond() ? "the busiest second" : "the last " + TimeText.of(peaks.period());
    return Optional.of(
        new Finding(
            "rate-limit-near",
            when + " used " + percent(peaks.share()) + " of the rate limit on " + peaks.unit(),
            List.of(
                peaks.used()
                    + " in "
                    + when
                    + (peaks.isPerSecond()
                        ? ", " + rate(peaks.averagePerSecond()) + " per second on average"
                        : "")
                    + ", limit "
                    + peaks.limit()),
            peaks.isPerSecond()
                ? "distribute the load more evenly, or ask for a higher limit"
                : "ask for a higher limit if messages wait too long"));
  }

  static Finding stalledForUnknownReason(long waiting, Duration since) {
    return new Finding(
        "stalled-for-unknown-reason",
        "no message was processed for "
            + time(since)
            + ", although "
            + count(waiting, "message")
            + (waiting == 1 ? " waits" : " wait")
            + "; the reason is unknown",
        List.of("no known cause applies"),
        "take a thread dump, look at the log of the broker, and report this with the text of"
            + " explain()");
  }
}
