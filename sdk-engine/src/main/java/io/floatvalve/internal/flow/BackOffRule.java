package io.floatvalve.internal.flow;

import java.util.List;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The algorithm behind {@code backOffOn}. An exception that matches that setting is called an
 * outage failure: it suggests that the handler's dependency, such as a database, is overloaded or
 * down. From the successes and outage failures of calls, this class decides two things.
 *
 * <p>The first is how many calls may run at once, and how long all calls pause. {@link
 * HandlerLimit} calculates that. This class shortens each of its pauses by a random share of up to
 * 30 %, so that instances do not all resume together. If the running calls fill a lowered limit and
 * hang for at least 5 s, they no longer count against it. During a long pause or outage, this class
 * also tells the consumer to leave its messages to other consumers.
 *
 * <p>The second is how long a message waits if it {@linkplain RepeatedFailures keeps failing} while
 * others succeed: twice the time between its last two failures, from 1 s up to the last retry
 * delay, or to 30 s if that is longer. Such messages can pile up, and would crowd out the good ones
 * if they came more often. They do not lower the limit, and the limit is restored once only such
 * messages turn out to fail.
 *
 * <p>Not thread-safe.
 */
public final class BackOffRule {
  private static final long SECOND = 1_000_000_000L;
  private static final long LONG_PAUSE_NANOS = SECOND;
  private static final long MIN_HANGING_NANOS = 5 * SECOND;
  private static final long MIN_DELAY_NANOS = SECOND;
  private static final long LONG_DELAY_NANOS = 30 * SECOND;
  private static final double JITTER = 0.3;

  /** These bits of {@link OutageFailure#message} mark a result of {@link #handedOver}. */
  private static final long NOT_CALLED = 0xffff_ffff_0000_0000L;

  /**
   * The last outage failure of a message. A retry carries it in a header.
   *
   * @param message a random number that stays the same for all outage failures of the message
   * @param nanos the time of the failure
   * @param keepsFailing whether the message has failed repeatedly while others succeeded
   * @param delayNanos how long the message must wait at least. The header does not contain it
   */
  public record OutageFailure(long message, long nanos, boolean keepsFailing, long delayNanos) {}

  /** What a call has shown about one of its messages. */
  public enum Result {
    SUCCEEDED,
    OUTAGE_FAILURE,
    /** The batch had an outage failure as a whole, so it says nothing about this message. */
    BATCH_OUTAGE_FAILURE,
    OTHER
  }

  /** A message of a call that has ended. */
  public interface Member {
    Result result();

    OutageHistory outage();

    void setOutage(OutageHistory history);
  }

  private final int concurrency;
  private final RandomGenerator random;
  private final long longestDelayNanos;
  private HandlerLimit limit;
  private final RepeatedFailures repeated;
  private long succeededNanos; // the start of the latest call that succeeded
  private long successTookNanos; // how long that call took
  private boolean anySucceeded;
  private long outageNanos; // when the outage began
  private long pausedUntilNanos;

  private int running;
  private int hanging;
  private long hangingSinceNanos; // the calls that started before are the hanging ones
  private long changedNanos; // when a call last started or ended

  /**
   * Creates the rule. {@code random} varies the pauses, so that instances do not all resume
   * together.
   */
  public BackOffRule(int concurrency, long lastRetryDelayNanos, RandomGenerator random, long now) {
    this.concurrency = concurrency;
    this.random = random;
    longestDelayNanos = Math.max(LONG_DELAY_NANOS, lastRetryDelayNanos);
    repeated = new RepeatedFailures(concurrency);
    limit = new HandlerLimit(concurrency, now);
    pausedUntilNanos = now;
    hangingSinceNanos = now;
    changedNanos = now;
  }

  /** Returns how many calls may run, including those that hang. */
  public int limit() {
    return Math.min(concurrency, limit.limit() + hanging);
  }

  /** Returns how long no call may start. */
  public long pauseLeft(long now) {
    return Math.max(0, pausedUntilNanos - now);
  }

  /** Returns how long ago the last pause has ended; a negative time during a pause. */
  public long sincePause(long now) {
    return now - pausedUntilNanos;
  }

  public boolean isOutage() {
    return limit.isOutage();
  }

  public boolean isReduced(long now) {
    return limit.limit() < concurrency || isOutage() || pauseLeft(now) > 0;
  }

  /** Returns whether an outage has lasted so long that one message for the next call is enough. */
  public boolean isProbing(long now) {
    return isOutage() && now - outageNanos > LONG_PAUSE_NANOS;
  }

  /** Returns whether other consumers should have all messages, because no call starts soon. */
  public boolean wantsNothing(long now) {
    return pauseLeft(now) > LONG_PAUSE_NANOS
        || (isProbing(now) && (pauseLeft(now) > 0 || running >= limit()));
  }

  /** Returns whether another message has succeeded since an outage failure. */
  public boolean othersSucceededSince(@Nullable OutageFailure failure) {
    return failure != null && anySucceeded && succeededNanos - failure.nanos > 0 && !isOutage();
  }

  /** Returns an outage failure at this time, for a message whose last one was {@code earlier}. */
  public OutageFailure failureAt(long now, @Nullable OutageFailure earlier) {
    if (earlier == null) {
      return new OutageFailure(random.nextLong() | 1, now, false, 0);
    }
    long doubled = Math.max(MIN_DELAY_NANOS, 2 * (now - earlier.nanos));
    if (keepsFailing(earlier, now)) {
      return new OutageFailure(earlier.message, now, true, Math.min(longestDelayNanos, doubled));
    }
    // If an outage has begun after all, this message must notice its end as soon as a pause would.
    long delay =
        repeated.isOnlyNewFailure(earlier.message)
            ? Math.min(HandlerLimit.MAX_PAUSE_NANOS, doubled)
            : nanosForAnotherCall();
    return new OutageFailure(earlier.message, now, false, delay);
  }

  /**
   * Returns the mark of a message that moves to the retry queue without a call. It still counts as
   * new, because its success does not show that a dependency has recovered.
   */
  public OutageFailure handedOver(long now) {
    return new OutageFailure(random.nextLong() | NOT_CALLED | 1, now, false, 0);
  }

  private boolean keepsFailing(OutageFailure earlier, long now) {
    boolean alone =
        (othersSucceededSince(earlier) && pauseLeft(now) == 0)
            || repeated.failedBeforeASuccess(earlier.message);
    return earlier.keepsFailing || (alone && repeated.onlyNewMessagesSucceed());
  }

  /** If a message came again sooner, no other call could start and succeed between its failures. */
  private long nanosForAnotherCall() {
    boolean worthWaiting = running > 0 && !isOutage() && repeated.onlyNewMessagesSucceed();
    return worthWaiting ? Math.min(LONG_DELAY_NANOS, 2 * successTookNanos) : 0;
  }

  public void callStarted(long now) {
    running++;
    changedNanos = now;
  }

  /** Starts no call for this long, as the dependency has asked. */
  public void pause(long nanos, long now) {
    pausedUntilNanos = now + Math.max(nanos, pauseLeft(now));
  }

  /** Must be called when a call no longer runs. */
  public void callEnded(long startedNanos, long now) {
    running--;
    changedNanos = now;
    if (hanging > 0 && startedNanos - hangingSinceNanos < 0) {
      hanging--;
    }
  }

  /** Learns from the results of a call, and records its outage failures in their messages. */
  public void recordResults(List<? extends Member> members, long startedNanos, long now) {
    boolean succeeded = false;
    boolean failed = false;
    for (int i = 0; i < members.size(); i++) {
      Member each = members.get(i);
      Result result = each.result();
      if (result == Result.SUCCEEDED) {
        repeated.succeeded(earlierFailure(each));
      }
      succeeded |= result == Result.SUCCEEDED;
      failed |= result == Result.OUTAGE_FAILURE || result == Result.BATCH_OUTAGE_FAILURE;
    }
    if (succeeded) {
      limit.succeeded();
      if (limit.limit() < concurrency && repeated.isBackingOffUseless()) {
        limit = new HandlerLimit(concurrency, now);
      }
      succeededNanos =
          anySucceeded && succeededNanos - startedNanos > 0 ? succeededNanos : startedNanos;
      successTookNanos = now - startedNanos;
      anySucceeded = true;
    }
    if (failed && recordFailures(members, now) && !succeeded) {
      lowerLimit(startedNanos, now);
    }
  }

  /** Returns null if no call with this message has had an outage failure. */
  private static @Nullable OutageFailure earlierFailure(Member member) {
    OutageFailure last = member.outage().last();
    return last == null || (last.message & NOT_CALLED) == NOT_CALLED ? null : last;
  }

  /** Returns whether the outage failures of a call may lower the limit. */
  private boolean recordFailures(List<? extends Member> members, long now) {
    boolean dependency = false;
    for (Member each : members) {
      Result result = each.result();
      if (result == Result.OUTAGE_FAILURE || result == Result.BATCH_OUTAGE_FAILURE) {
        OutageFailure earlier = earlierFailure(each);
        OutageFailure failure = failureAt(now, earlier);
        each.setOutage(each.outage().withLast(failure));
        dependency |= result == Result.BATCH_OUTAGE_FAILURE || repeated.failed(earlier, failure);
      }
    }
    return dependency;
  }

  private void lowerLimit(long startedNanos, long now) {
    if (!isOutage()) {
      outageNanos = now;
    }
    pause((long) (limit.failed(startedNanos, now) * (1 - JITTER * random.nextDouble())), now);
  }

  /**
   * Stops counting the running calls against the limit if none has started or ended for a long
   * time, because they would block the consumer for good. Returns whether one more call may start
   * now.
   */
  public boolean tick(long now) {
    if (running < limit()
        || running == concurrency
        || now - changedNanos < Math.max(MIN_HANGING_NANOS, 2 * successTookNanos)) {
      return false;
    }
    hanging = running;
    hangingSinceNanos = now;
    return true;
  }

  /** For tests. Acts as if the pause were over. */
  public void skipPause(long now) {
    pausedUntilNanos = now;
    outageNanos = now;
  }
}
