package io.floatvalve.faults.setups;

import static io.floatvalve.faults.setups.Interruptions.Kind.CUT;
import static io.floatvalve.faults.setups.Interruptions.Kind.PAUSE;
import static io.floatvalve.faults.setups.Interruptions.Kind.RESTART;
import static io.floatvalve.faults.setups.RabbitSetup.RETRY;
import static io.floatvalve.faults.setups.RabbitSetup.SOURCE;

import io.floatvalve.faults.setups.RabbitDeliveries.End;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A message that the broker has dropped because of the policy.
 *
 * @param reason the broker's word: {@code expired}, {@code maxlen} or {@code delivery_limit}
 * @param nanos the time at which a plain client learned of it
 */
record RabbitDrop(int number, String queue, String reason, long nanos) {
  /** Allows for the way of the dropped message to the plain client. */
  private static final Duration NOTICE = Duration.ofSeconds(1);

  /**
   * What the episode has seen before the drop.
   *
   * @param ends how the deliveries of the message from this queue have ended
   * @param firstCopyNanos when Floatvalve first published to the source, or {@code Long.MAX_VALUE}
   * @param controlLostIt whether {@link RabbitControl} has lost this message for the same reason
   */
  record Evidence(List<End> ends, long firstCopyNanos, boolean controlLostIt) {}

  /**
   * Returns why a plain client would have lost the message too, or null if Floatvalve has lost it.
   *
   * @param interruptions those since the message was published
   */
  @Nullable String excuse(Evidence seen, RabbitSetup setup, Interruptions interruptions) {
    if (followsOurCopy(seen)) {
      return null;
    }
    String excuse = excuseByReason(seen.ends(), setup, interruptions);
    boolean likeControl =
        queue.equals(SOURCE) && seen.controlLostIt() && !hasOurRequeue(seen.ends());
    return excuse == null && likeControl ? "like the same message of a plain client" : excuse;
  }

  /**
   * Returns whether the message was lost because the consumer subscribed again after a consumer
   * timeout, under a delivery limit that it could not know. The manual names this limit.
   */
  boolean followsSubscribingAgain(Evidence seen, RabbitSetup setup) {
    List<End> ends = seen.ends();
    return isOriginal(seen)
        && exceedsDeliveryLimit(ends, setup)
        && !setup.management()
        && !ends.contains(End.PASSED_ON)
        && ends.subList(0, ends.size() - 1).stream().anyMatch(end -> isTimeout(end, setup));
  }

  /**
   * Returns whether the message was dropped when the consumer closed its channel after a consumer
   * timeout of RabbitMQ 4.3. The manual names this limit.
   */
  boolean followsClosingAfterTimeout(Evidence seen, RabbitSetup setup) {
    List<End> ends = seen.ends();
    if (!isOriginal(seen)
        || last(ends) != End.CLOSED_AFTER_CANCEL
        || !isTimeout(last(ends), setup)) {
      return false;
    }
    boolean firstOwnRequeue =
        ends.subList(0, ends.size() - 1).stream()
            .allMatch(end -> end == End.APPLICATION_CLOSED || end == End.CONNECTION_CUT);
    return wasDroppedWhileReady() || (firstOwnRequeue && exceedsDeliveryLimit(ends, setup));
  }

  /**
   * Returns whether the message was passed on to other consumers, and so met a policy that
   * Floatvalve could not know. The manual names this limit.
   */
  boolean followsPassingOn(Evidence seen, RabbitSetup setup) {
    List<End> ends = seen.ends();
    boolean caused =
        wasDroppedWhileReady()
            ? last(ends) == End.PASSED_ON
            : ends.contains(End.PASSED_ON) && exceedsDeliveryLimit(ends, setup);
    return caused && isOriginal(seen) && !setup.management();
  }

  private boolean isOriginal(Evidence seen) {
    return queue.equals(SOURCE) && !followsOurCopy(seen);
  }

  private boolean wasDroppedWhileReady() {
    return reason.equals("expired") || reason.equals("maxlen");
  }

  /** The frames must show enough deliveries, and no requeue that the manual does not explain. */
  private boolean exceedsDeliveryLimit(List<End> ends, RabbitSetup setup) {
    Integer limit = setup.deliveryLimit();
    return reason.equals("delivery_limit")
        && limit != null
        && ends.size() > limit
        && !ends.contains(End.REQUEUED);
  }

  private static boolean isTimeout(End end, RabbitSetup setup) {
    return end == End.CONSUMER_TIMEOUT
        || (end == End.CLOSED_AFTER_CANCEL && setup.quorum() && setup.consumerTimeout() != null);
  }

  private static boolean hasOurRequeue(List<End> ends) {
    return ends.contains(End.PASSED_ON)
        || ends.contains(End.CLOSED_AFTER_CANCEL)
        || ends.contains(End.REQUEUED);
  }

  /**
   * Returns whether a policy deleted this retry at a consumer timeout, and the full retry queue
   * then refused its copy during {@code close()}. The manual names this limit.
   *
   * @param refusedNanos when the newest copy was sent that the broker nacked, or null
   */
  boolean precedesRefusalAtClose(
      Evidence seen, @Nullable Long refusedNanos, Interruptions interruptions) {
    return queue.equals(RETRY)
        && last(seen.ends()) == End.CONSUMER_TIMEOUT
        && refusedNanos != null
        && refusedNanos > nanos
        && interruptions.count(refusedNanos, refusedNanos, RESTART) > 0;
  }

  /** A plain client adds nothing to its source. A copy there can be dropped, or push others out. */
  boolean followsOurCopy(Evidence seen) {
    return queue.equals(SOURCE) && seen.firstCopyNanos() < nanos;
  }

  private @Nullable String excuseByReason(
      List<End> ends, RabbitSetup setup, Interruptions interruptions) {
    return switch (reason) {
      case "delivery_limit" -> excuseRequeues(ends, setup.deliveryLimit(), interruptions);
      case "expired" ->
          excuseWaiting(ends, Objects.requireNonNullElse(setup.ttl(), 0), interruptions);
      case "maxlen" -> excuseWaiting(ends, 0, interruptions);
      default -> null;
    };
  }

  private @Nullable String excuseRequeues(
      List<End> ends, @Nullable Integer limit, Interruptions interruptions) {
    if (limit == null || hasOurRequeue(ends)) {
      return null;
    }
    if (!queue.equals(SOURCE)) {
      return interruptions.count(Long.MIN_VALUE, nanos, CUT) > limit ? "by cuts" : null;
    }
    // A plain client requeues once for each connection: at its end, or at a consumer timeout, after
    // which it does not subscribe again.
    long requeues = interruptions.count(Long.MIN_VALUE, nanos, CUT, RESTART);
    if (last(ends) == End.CONSUMER_TIMEOUT) {
      requeues++;
    }
    return requeues > limit ? "by one requeue for each connection" : null;
  }

  /** A TTL and a length limit only drop messages that are ready. */
  private @Nullable String excuseWaiting(List<End> ends, int millis, Interruptions interruptions) {
    return switch (last(ends)) {
      case PASSED_ON, CLOSED_AFTER_CANCEL, REQUEUED -> null;
      case APPLICATION_CLOSED -> "after close()";
      case CONNECTION_CUT -> "after a cut";
      case CONSUMER_TIMEOUT -> queue.equals(SOURCE) ? "after a consumer timeout" : null;
      case ACKNOWLEDGED -> {
        if (!queue.equals(RETRY)) {
          yield ends.isEmpty() ? "before its delivery" : null;
        }
        long since = nanos - NOTICE.plusMillis(millis).toNanos();
        yield interruptions.count(since, nanos, CUT, RESTART, PAUSE) > 0
            ? "while no consumer ran"
            : null;
      }
    };
  }

  /** A message that was never delivered is like the copy of one that was acknowledged. */
  private static End last(List<End> ends) {
    return ends.isEmpty() ? End.ACKNOWLEDGED : ends.get(ends.size() - 1);
  }
}
