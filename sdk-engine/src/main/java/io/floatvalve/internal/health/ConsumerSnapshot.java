package io.floatvalve.internal.health;

import io.floatvalve.internal.health.BrokerStatistics.Spread;
import io.floatvalve.internal.rate.Peaks;
import io.floatvalve.internal.spi.Ordering;
import java.time.Duration;
import java.util.List;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * The state and the measurements of a consumer at one moment, for {@code ConsumerRules}.
 *
 * @param displayName the name for health reports, such as {@code consumer 'orders'}
 * @param earlier the status at the start of {@code recent}
 * @param handlingBefore the earlier handling times, without those of the last seconds
 * @param longestCall how long a call may take according to {@link LastCalls}
 * @param overdue messages that have been in handlers for much longer than usual
 * @param reported problems that the engine or the adapter has noticed itself
 * @param waitsForCallbacks whether slow callbacks of publish futures delay the stages of handlers
 * @param longestPause the longest pause of this process in the last seconds, such as a garbage
 *     collection; zero if there was none
 * @param throttle whether the broker seems to limit the rate of deliveries
 * @param peaks the use of the nearest rate limit, or null without a rate limit
 * @param view the broker's own statistics, or null if unknown
 */
public record ConsumerSnapshot(
    String displayName,
    Limits limits,
    ConsumerStatus status,
    ConsumerStatus earlier,
    Since since,
    Recent recent,
    Timing handlingBefore,
    Duration longestCall,
    Overdue overdue,
    Failing failing,
    List<Finding> reported,
    NotStarted notStarted,
    boolean waitsForCallbacks,
    Duration longestPause,
    Throttle throttle,
    @Nullable Peaks peaks,
    @Nullable BrokerStatistics view) {

  /** A shorter wait can be caused by a burst, and is not reported. */
  public static final Duration LASTING = Duration.ofSeconds(2);

  /**
   * The settings of a consumer.
   *
   * @param concurrency how many calls may run at once
   * @param maxHandlers how many messages may be in handlers at once
   * @param pulls whether the application polls for messages, instead of setting a handler
   * @param maxBytes the limit on the bytes that wait for a handler, and also on the bytes in
   *     handlers
   * @param note a feature that does not work with this broker or client library, or empty
   */
  public record Limits(
      int concurrency,
      int maxHandlers,
      boolean pulls,
      long maxBytes,
      Ordering ordering,
      String note) {}

  /**
   * The time since the last occurrence of an event. If the event never occurred, the time since the
   * consumer was opened.
   *
   * @param opened the channel was opened, or the connection was restored
   * @param arrived a message arrived from the broker
   * @param settled a message was acknowledged, retried or rejected
   * @param queueEmpty no message was waiting for a handler
   * @param withoutWork the consumer had no message at all, or was not running
   */
  public record Since(
      Duration opened,
      Duration arrived,
      Duration settled,
      Duration queueEmpty,
      Duration withoutWork) {}

  /**
   * What happened in the last seconds.
   *
   * @param length the measured period; at least {@link ConsumerSnapshot#LASTING}, except after the
   *     start
   * @param broken messages that could not be read
   * @param handling how long handlers took
   * @param handlingLastSecond how long handlers took in about the last second
   * @param lastCalls how long the last 20 calls took, even if they are older
   * @param waited how long messages waited in memory for a handler
   * @param age how old messages were when they arrived
   */
  public record Recent(
      Duration length,
      long broken,
      Timing handling,
      Timing handlingLastSecond,
      LastCalls.Latest lastCalls,
      Timing waited,
      Timing age) {}

  /**
   * Messages that have been in handlers for much longer than usual.
   *
   * @param limit the time after which a message is overdue
   * @param message the ids of the oldest overdue message, or empty
   * @param key the key of that message if other messages with this key wait for it; otherwise empty
   * @param age how long that message has been in its handler
   * @param thread the thread that runs the handler of that message, or empty
   */
  public record Overdue(
      int count, Duration limit, String message, String key, Duration age, String thread) {
    public static final Overdue NONE = new Overdue(0, Duration.ZERO, "", "", Duration.ZERO, "");
  }

  /**
   * The failed attempts to handle messages since the last successful attempt.
   *
   * @param since the time since the first of these failures
   * @param source the part of the application that failed
   * @param error the class of the last exception, or empty if there was none
   * @param outage the method of {@code Outages} whose test matches that exception, or empty
   */
  public record Failing(int attempts, Duration since, Source source, String error, String outage) {
    public enum Source {
      HANDLER,
      /** The function that was passed to {@code orderedBy}. */
      KEY_FUNCTION,
      CODEC
    }

    /** The {@code outage} of a failure that matches {@code backOffOn}, but has counted. */
    public static final String PAST_MAX_OUTAGE = "maxOutage";

    /** No attempt has failed since the last successful one. */
    public static final Failing NONE = new Failing(0, Duration.ZERO, Source.HANDLER, "", "");
  }

  /**
   * A handler that was submitted to the consumer's executor and has not started.
   *
   * @param since the time since it was submitted
   * @param error the class of the exception with which the executor rejected it, or empty
   */
  public record NotStarted(Duration since, String error) {
    public static final NotStarted NONE = new NotStarted(Duration.ZERO, "");
  }

  /** Returns by how much a counter has grown in the last seconds. */
  public long recently(ToLongFunction<ConsumerStatus> counter) {
    return Math.max(0, counter.applyAsLong(status) - counter.applyAsLong(earlier));
  }

  /** Returns the share of the last seconds in which the handlers were busy, from 0 to 1. */
  public double busyShare() {
    double available =
        (double) Math.max(1, status.nanos() - earlier.nanos()) * limits.maxHandlers();
    return Math.min(
        1, (status.handlers().busyNanos() - earlier.handlers().busyNanos()) / available);
  }

  /** Returns whether a period was long enough, not counting pauses of this process. */
  public boolean hasLasted(Duration passed, Duration enough) {
    return passed.minus(longestPause).compareTo(enough) >= 0;
  }

  /**
   * Returns whether messages have been in this consumer for this long, and none was settled. The
   * time since the last settled message alone also includes the time in which there was nothing to
   * do. While a call runs, it is no standstill until that call could have ended.
   */
  public boolean hasStoodStill(Duration enough) {
    boolean awaitsCall = status.handlers().calls() > 0 && longestCall.compareTo(enough) > 0;
    Duration time = awaitsCall ? longestCall : enough;
    return hasLasted(since.settled(), time) && hasLasted(since.withoutWork(), time);
  }

  public boolean looksIdle(Duration silence) {
    return status.state() == ConsumerStatus.State.RUNNING
        && status.allWaiting() == 0
        && status.handlers().calls() == 0
        && hasLasted(since.arrived(), silence)
        && hasLasted(since.opened(), silence);
  }

  /**
   * Returns how many messages wait at the broker; 0 if unknown. Under Exclusive and Failover,
   * Pulsar also counts those that it has delivered early.
   */
  public long undelivered() {
    if (view == null) {
      return 0;
    }
    boolean shared = view.spread() == Spread.SHARED || view.spread() == Spread.BY_KEY;
    long early = shared ? 0 : status.unsettled().early();
    return Math.max(0, view.undelivered().orElse(0) - early);
  }

  /**
   * Like {@link #undelivered}, but 0 if messages have arrived since the broker has counted. They
   * may be the ones that it has counted.
   */
  public long stillUndelivered() {
    return view != null && since.arrived().compareTo(view.age().plus(view.lag())) >= 0
        ? undelivered()
        : 0;
  }

  /** Like {@link #stillUndelivered}, but 0 if these messages may not be due yet. */
  public long dueAtBroker() {
    return view == null || view.mayHideDelayed() ? 0 : stillUndelivered();
  }

  public int unsettled() {
    int waiting = status.allWaitingInEngine() + status.unsettled().collected();
    return status.inHandlers() + waiting + status.republishing() + status.unsettled().early();
  }

  /** Returns the broker's statistics of this consumer, or null if unknown. */
  public BrokerStatistics.@Nullable Member own() {
    return view == null ? null : view.own();
  }

  /** More handlers, or faster ones, would then not help. */
  public boolean waitsForPublishes() {
    return isReported("publishes-waiting");
  }

  public boolean isBackingOff() {
    return isReported("backing-off");
  }

  public boolean isReported(String code) {
    return reported.stream().anyMatch(each -> each.code().equals(code));
  }
}
