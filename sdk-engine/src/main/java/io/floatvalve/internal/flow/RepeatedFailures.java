package io.floatvalve.internal.flow;

import io.floatvalve.internal.flow.BackOffRule.OutageFailure;
import org.jspecify.annotations.Nullable;

/**
 * Tells the {@link BackOffRule} whether a repeated outage failure has a cause of its own, such as
 * the dead host of one customer. Backing off cannot help such a message, and only delays others.
 *
 * <p>After an overload or an outage, failed messages succeed when they are tried again. Beside dead
 * hosts, only new messages succeed. So this class counts the <em>net successes</em> of new
 * messages: their successes minus their failures, since a failed message has last succeeded.
 *
 * <ol>
 *   <li>From 10 net successes, a message that fails again after a success of another one
 *       {@linkplain OutageFailure#keepsFailing keeps failing}. Only one such failure for each
 *       handler is ignored between two successes, because an outage could also hit only retries.
 *   <li>Its further failures are all ignored. But if such a message succeeds, the next three count
 *       again, because the returning messages may overload their host.
 *   <li>From 25 net successes, such a further failure shows that backing off has been useless.
 *   <li>In light traffic, no success comes between the failures of one more such message. So while
 *       others keep failing, its repeated failures are ignored too, until a second new message
 *       fails.
 * </ol>
 *
 * <p>For example, if every tenth host is dead, there are 10 net successes after about 13 messages.
 * The count never exceeds 30, so it falls below 10 after 21 failures of a real outage.
 *
 * <p>Some cases look like an outage until other messages have succeeded: a series of messages for
 * dead hosts, a batch that fails for one of its messages, a burst, and successful calls that take
 * many seconds. With {@code orderedBy}, a restart can cause the pause of 5 s once for each failing
 * key, except on a RabbitMQ queue without a delivery limit.
 *
 * <p>Not thread-safe.
 */
final class RepeatedFailures {
  private static final int NET_SUCCESSES_TO_IGNORE = 10;
  private static final int NET_SUCCESSES_TO_RESTORE = 25;
  private static final int MAX_NET_SUCCESSES = 30;
  private static final int COUNTED_PER_RECOVERY = 3;

  private final int concurrency;
  private int netSuccesses;

  /** How many messages may still begin to keep failing unnoticed, until the next success. */
  private int toIgnore;

  /** How many failures of messages that keep failing still count, since one has recovered. */
  private int toCount;

  /** Whether such a failure was ignored since a failed message has last succeeded. */
  private boolean waitedInVain;

  // The messages that have failed since the last success, apart from those that keep failing.
  private int newFailures; // 2 stands for any higher number
  private long newlyFailed; // the last of them

  RepeatedFailures(int concurrency) {
    this.concurrency = concurrency;
  }

  boolean onlyNewMessagesSucceed() {
    return netSuccesses >= NET_SUCCESSES_TO_IGNORE;
  }

  boolean isBackingOffUseless() {
    return waitedInVain && netSuccesses >= NET_SUCCESSES_TO_RESTORE;
  }

  /** Returns whether no other message has begun to fail, beside those that keep failing. */
  boolean isOnlyNewFailure(long message) {
    return waitedInVain
        && onlyNewMessagesSucceed()
        && (newFailures == 0 || (newFailures == 1 && newlyFailed == message));
  }

  /**
   * Returns whether this was the last new message to fail before a success. Its own last failure
   * can be later than that success, because another instance may have tried it since.
   */
  boolean failedBeforeASuccess(long message) {
    return newFailures == 0 && newlyFailed == message;
  }

  /** Records the success of a message whose last outage failure was {@code earlier}. */
  void succeeded(@Nullable OutageFailure earlier) {
    if (earlier == null) {
      netSuccesses = Math.min(MAX_NET_SUCCESSES, netSuccesses + 1);
    } else {
      netSuccesses = 0;
      waitedInVain = false;
      toCount = earlier.keepsFailing() ? COUNTED_PER_RECOVERY : toCount;
    }
    toIgnore = onlyNewMessagesSucceed() ? concurrency : 0;
    newFailures = 0;
  }

  /** Records an outage failure, and returns whether it says something about the dependency. */
  boolean failed(@Nullable OutageFailure earlier, OutageFailure latest) {
    if (!latest.keepsFailing()) {
      recordNewFailure(latest.message());
    }
    if (earlier == null) {
      netSuccesses = Math.max(0, netSuccesses - 1);
      return true;
    }
    if (earlier.keepsFailing()) {
      return countsAfterRecovery();
    }
    return latest.keepsFailing() ? exceedsOnePerHandler() : !isOnlyNewFailure(latest.message());
  }

  private void recordNewFailure(long message) {
    if (newFailures == 0 || newlyFailed != message) {
      newFailures = Math.min(2, newFailures + 1);
      newlyFailed = message;
    }
  }

  /** For a further failure of a message that keeps failing. */
  private boolean countsAfterRecovery() {
    if (toCount == 0) {
      waitedInVain = true;
      return false;
    }
    toCount--;
    return true;
  }

  /** For the failure with which a message begins to keep failing. */
  private boolean exceedsOnePerHandler() {
    if (toIgnore == 0) {
      return true;
    }
    toIgnore--;
    return false;
  }
}
