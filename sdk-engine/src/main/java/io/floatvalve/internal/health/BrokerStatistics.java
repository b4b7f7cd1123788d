package io.floatvalve.internal.health;

import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * The broker's own statistics of a queue or subscription, from its management API. A number that
 * the broker does not report is empty, never zero.
 *
 * @param source the address of the management API, such as {@code Pulsar admin at
 *     http://localhost:8080}
 * @param age how old the statistics are
 * @param lag how much older its numbers can be, because the broker collects them at intervals
 * @param spread how the broker distributes messages to consumers
 * @param backlog all due messages that are not acknowledged, whether they were delivered or not
 * @param mayHideDelayed whether the backlog may contain messages that are not due after all. Pulsar
 *     recognizes a delayed message only when it reads it, and can stop reading while it holds some
 * @param unacked messages that were delivered and are not acknowledged
 * @param unackedLimit how many unacknowledged messages a consumer may have before the broker stops
 *     delivering to it
 * @param consumers all consumers of the queue or subscription
 * @param drainingKeys the number of key ranges that moved to another consumer and wait for
 *     acknowledgements of the old one (Pulsar Key_Shared: draining hashes)
 * @param drainingUnacked how many messages the old consumer has not acknowledged
 * @param drainingHolder the name of the old consumer, or empty
 * @param dispatchThrottled how often a rate limit of the broker has delayed deliveries since the
 *     previous statistics; zero in the first statistics
 * @param publishThrottled how often a rate limit of the broker has delayed publishing since the
 *     previous statistics
 * @param storedBytes how much disk space the messages use, including acknowledged messages that the
 *     broker cannot delete yet
 * @param alarm the resource for which the broker has raised an alarm, such as {@code memory}; or
 *     empty
 */
public record BrokerStatistics(
    String source,
    Duration age,
    Duration lag,
    Spread spread,
    OptionalLong backlog,
    boolean mayHideDelayed,
    OptionalLong unacked,
    OptionalLong unackedLimit,
    List<Member> consumers,
    OptionalLong drainingKeys,
    OptionalLong drainingUnacked,
    String drainingHolder,
    OptionalLong dispatchThrottled,
    OptionalLong publishThrottled,
    OptionalLong storedBytes,
    String alarm) {

  public BrokerStatistics {
    Objects.requireNonNull(source, "source");
    Objects.requireNonNull(age, "age");
    consumers = List.copyOf(consumers);
  }

  /** How a broker distributes messages to consumers. */
  public enum Spread {
    UNKNOWN,
    /** The broker delivers to all consumers in turn, so messages have no order. */
    SHARED,
    /** The broker delivers all messages of a key to the same consumer. */
    BY_KEY,
    /** The broker delivers to one consumer at a time. */
    ONE
  }

  /**
   * The broker's statistics of one consumer.
   *
   * @param own whether it is the consumer for which the statistics were requested
   * @param unusedPrefetch how many more messages the broker may send to this consumer; may be
   *     negative
   * @param unacked messages that were delivered to this consumer and are not acknowledged
   * @param blockedOnUnacked whether the broker delivers nothing until this consumer acknowledges
   *     messages
   * @param standby whether the broker says that another consumer is the active one
   */
  public record Member(
      String name,
      boolean own,
      OptionalLong unusedPrefetch,
      OptionalLong unacked,
      boolean blockedOnUnacked,
      boolean standby) {
    /** Describes a consumer that is not known to be a standby. */
    public Member(
        String name,
        boolean own,
        OptionalLong unusedPrefetch,
        OptionalLong unacked,
        boolean blockedOnUnacked) {
      this(name, own, unusedPrefetch, unacked, blockedOnUnacked, false);
    }
  }

  /** Creates statistics in which all numbers are unknown. */
  private static BrokerStatistics from(String source, Duration age) {
    OptionalLong unknown = OptionalLong.empty();
    return new BrokerStatistics(
        source,
        age,
        Duration.ZERO,
        Spread.UNKNOWN,
        unknown,
        /* mayHideDelayed= */ false,
        unknown,
        unknown,
        List.of(),
        unknown,
        unknown,
        "",
        unknown,
        unknown,
        unknown,
        "");
  }

  /** Creates empty statistics, whose source is the reason why there are no others. */
  public static BrokerStatistics unavailable(String reason) {
    return from(reason, Duration.ZERO);
  }

  /** Returns whether everything is unknown. */
  public boolean isEmpty() {
    return equals(from(source, age));
  }

  /** Returns how many messages were never delivered, or empty if the broker does not report it. */
  public OptionalLong undelivered() {
    return backlog.isPresent() && unacked.isPresent()
        ? OptionalLong.of(Math.max(0, backlog.getAsLong() - unacked.getAsLong()))
        : OptionalLong.empty();
  }

  /** A consumer of several topics is listed for each. One that has blocked it matters most. */
  @Nullable Member own() {
    return consumers.stream()
        .filter(Member::own)
        .reduce((first, next) -> next.blockedOnUnacked() ? next : first)
        .orElse(null);
  }

  /**
   * Returns whether this consumer may be inactive, because the queue delivers to one consumer at a
   * time.
   */
  public boolean mayBeStandby() {
    return spread == Spread.ONE && (consumers.size() > 1 || own() == null);
  }
}
