package io.floatvalve.internal.health.rules;

import static io.floatvalve.internal.health.rules.ConsumerThresholds.MIN_SILENCE;

import io.floatvalve.internal.health.BrokerStatistics;
import io.floatvalve.internal.health.ConsumerSnapshot;
import io.floatvalve.internal.health.ConsumerStatus;
import io.floatvalve.internal.health.ConsumerStatus.State;
import io.floatvalve.internal.health.Finding;
import io.floatvalve.internal.health.FlowState;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/**
 * Finds the problems of a consumer. Each rule is a function that finds one kind of problem in a
 * snapshot.
 *
 * <p>Three conditions prevent false alarms. Pauses of this process, such as garbage collections,
 * are not counted. Messages must have waited for {@link ConsumerSnapshot#LASTING}, so that a short
 * burst is not reported. A consumer that receives nothing has a problem only if the broker's
 * statistics show waiting messages.
 */
public final class ConsumerRules {
  private static final Duration MAX_STATISTICS_AGE = Duration.ofSeconds(10);

  /**
   * The order matters: a rule for a cause comes before the rules for its consequences, so that the
   * cause is reported first.
   */
  private static final List<Function<ConsumerSnapshot, Optional<Finding>>> RULES =
      List.of(
          ConsumerRules::notConnected,
          HandlerRules::handlersNotStarted,
          FailureRules::handlersFailing,
          AcknowledgementRules::unacknowledgedLimit,
          FailureRules::manyRedeliveries,
          FailureRules::failedMessagesStuck,
          AcknowledgementRules::batchesPartlyAcknowledged,
          AcknowledgementRules::notAcknowledged,
          unlessBackingOff(HandlerRules::memoryLimit),
          HandlerRules::handlerSlow,
          unlessBackingOff(HandlerRules::handlersBusy),
          DeliveryRules::deliveryThrottled,
          unlessBackingOff(DeliveryRules::prefetchUsedUp),
          SharingRules::keysDraining,
          unlessBackingOff(SharingRules::otherConsumerHasMessages),
          unlessBackingOff(DeliveryRules::brokerNotDelivering),
          unlessBackingOff(FailureRules::waitingForRetry),
          SharingRules::orderNotKept,
          s -> CommonFindings.rateLimitNear(s.peaks()),
          ConsumerRules::restricted);

  private ConsumerRules() {}

  /** For a rule that would report an effect of backing off as a cause. */
  private static Function<ConsumerSnapshot, Optional<Finding>> unlessBackingOff(
      Function<ConsumerSnapshot, Optional<Finding>> rule) {
    return s -> s.isBackingOff() ? Optional.empty() : rule.apply(s);
  }

  public static List<Finding> find(ConsumerSnapshot s) {
    if (state(s) == FlowState.ENDING || s.status().state() == State.IDLE) {
      return List.of();
    }
    List<Finding> found = new ArrayList<>(0);
    for (Function<ConsumerSnapshot, Optional<Finding>> rule : RULES) {
      rule.apply(s).ifPresent(found::add);
    }
    found.addAll(s.reported());
    if (found.isEmpty()) {
      stalled(s).ifPresent(found::add);
    }
    return found;
  }

  public static FlowState state(ConsumerSnapshot s) {
    return switch (s.status().state()) {
      case DRAINING, CLOSED -> FlowState.ENDING;
      case IDLE, PAUSED -> FlowState.WAITING;
      case RECOVERING -> FlowState.DISCONNECTED;
      case RUNNING -> {
        boolean moved =
            s.recently(ConsumerStatus::settled) > 0
                || s.recently(ConsumerStatus::polled) > 0
                || !s.hasLasted(s.since().settled(), MIN_SILENCE)
                || (hasWork(s) && !s.hasStoodStill(MIN_SILENCE));
        if (hasWork(s) || dueForThisConsumer(s) > 0) {
          yield moved || s.isBackingOff() ? FlowState.FLOWING : FlowState.STALLED;
        }
        yield s.recently(ConsumerStatus::polled) > 0 ? FlowState.FLOWING : withoutWork(s);
      }
    };
  }

  private static long dueForThisConsumer(ConsumerSnapshot s) {
    BrokerStatistics view = s.view();
    return view == null || view.mayBeStandby() ? 0 : s.dueAtBroker();
  }

  private static FlowState withoutWork(ConsumerSnapshot s) {
    BrokerStatistics.Member own = s.own();
    return own != null && own.standby() ? FlowState.STANDBY : FlowState.IDLE;
  }

  /** Returns whether messages wait in memory, or are being handled. */
  private static boolean hasWork(ConsumerSnapshot s) {
    ConsumerStatus status = s.status();
    return status.allWaiting() > 0 || status.inHandlers() > 0 || status.republishing() > 0;
  }

  private static Optional<Finding> notConnected(ConsumerSnapshot s) {
    ConsumerStatus.Channel c = s.status().channel();
    return s.status().state() == State.RECOVERING
        ? Optional.of(CommonFindings.notConnected(c.lastLoss(), c.openError(), c.reopened()))
        : Optional.empty();
  }

  private static Optional<Finding> restricted(ConsumerSnapshot s) {
    String note = s.limits().note();
    if (note.isEmpty()) {
      return Optional.empty();
    }
    return Optional.of(
        new Finding(
            "restricted",
            note,
            List.of("messages are still handled"),
            "remove the cause, then restart the consumer"));
  }

  private static Optional<Finding> stalled(ConsumerSnapshot s) {
    ConsumerStatus status = s.status();
    long waiting = status.allWaiting();
    if (waiting == 0
        && s.hasLasted(s.since().arrived(), MAX_STATISTICS_AGE)
        && s.hasLasted(s.since().settled(), MAX_STATISTICS_AGE)) {
      waiting = dueForThisConsumer(s);
    }
    if (waiting == 0 || state(s) != FlowState.STALLED) {
      return Optional.empty();
    }
    boolean awaitsApplication =
        s.limits().pulls() && (status.inHandlers() > 0 || status.allWaiting() > 0);
    return Optional.of(
        awaitsApplication
            ? HandlerRules.slowPolling(s, waiting)
            : CommonFindings.stalledForUnknownReason(waiting, s.since().settled()));
  }
}
