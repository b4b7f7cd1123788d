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
   */
  @Nullable String excuse(Evidence seen, RabbitSetup setup, Interruptions interruptions) {
    if (followsOurCopy(seen)) {
      return null;
    }
    String excuse = excuseByReason(seen.ends(), setup, interruptions);
    boolean likeControl =
        queue.equals(SOURCE) && seen.controlLostIt() && !seen.ends().contains(End.REQUEUED);
    return excuse == null && likeControl ? "like the same message of a plain client" : excuse;
  }

  /**
   * Returns whether the message was lost because the consumer subscribed again after a consumer
   * timeout, under a delivery limit that it could not know. The manual names this limit.
   */
  boolean followsSubscribingAgain(Evidence seen, RabbitSetup setup) {
    Integer limit = setup.deliveryLimit();
    List<End> ends = seen.ends();
    return reason.equals("delivery_limit")
        && queue.equals(SOURCE)
        && !setup.management()
        && limit != null
        && ends.size() > limit
        && ends.subList(0, ends.size() - 1).contains(End.CONSUMER_TIMEOUT)
        && !ends.contains(End.REQUEUED)
        && !followsOurCopy(seen);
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
    if (limit == null || ends.contains(End.REQUEUED)) {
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
      case REQUEUED -> null;
      case APPLICATION_CLOSED -> "after close()";
      case CONNECTION_CUT -> "after a cut";
      case CONSUMER_TIMEOUT -> queue.equals(SOURCE) ? "after a consumer timeout" : null;
      case ACKNOWLEDGED -> {
        if (!queue.equals(RETRY)) {
          yield "before its delivery";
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
