package io.floatvalve.internal.health.rules;

import io.floatvalve.internal.health.BrokerStatistics;
import io.floatvalve.internal.health.BrokerStatistics.Member;
import io.floatvalve.internal.health.BrokerStatistics.Spread;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;

/** Builds the statistics of a broker. By default, all numbers are unknown. */
public final class BrokerStatisticsBuilder {
  private final String source;
  private final Duration age;
  private Duration lag = Duration.ZERO;
  private Spread spread = Spread.UNKNOWN;
  private OptionalLong backlog = OptionalLong.empty();
  private boolean mayHideDelayed;
  private OptionalLong unacked = OptionalLong.empty();
  private OptionalLong unackedLimit = OptionalLong.empty();
  private List<Member> consumers = List.of();
  private OptionalLong drainingKeys = OptionalLong.empty();
  private OptionalLong drainingUnacked = OptionalLong.empty();
  private String drainingHolder = "";
  private OptionalLong dispatchThrottled = OptionalLong.empty();
  private OptionalLong publishThrottled = OptionalLong.empty();
  private OptionalLong storedBytes = OptionalLong.empty();
  private String alarm = "";

  public BrokerStatisticsBuilder(String source, Duration age) {
    this.source = source;
    this.age = age;
  }

  BrokerStatisticsBuilder withLag(Duration known) {
    lag = known;
    return this;
  }

  BrokerStatisticsBuilder withSpread(Spread known) {
    spread = known;
    return this;
  }

  public BrokerStatisticsBuilder withBacklog(long messages, long delivered) {
    backlog = OptionalLong.of(messages);
    unacked = OptionalLong.of(delivered);
    return this;
  }

  BrokerStatisticsBuilder withDelayedMessages() {
    mayHideDelayed = true;
    return this;
  }

  BrokerStatisticsBuilder withUnackedLimit(long messages) {
    unackedLimit = OptionalLong.of(messages);
    return this;
  }

  BrokerStatisticsBuilder withConsumers(List<Member> all) {
    consumers = all;
    return this;
  }

  public BrokerStatisticsBuilder withDraining(long keys, long messages, String holder) {
    drainingKeys = OptionalLong.of(keys);
    drainingUnacked = OptionalLong.of(messages);
    drainingHolder = holder;
    return this;
  }

  BrokerStatisticsBuilder withThrottled(long dispatch, long publish) {
    dispatchThrottled = OptionalLong.of(dispatch);
    publishThrottled = OptionalLong.of(publish);
    return this;
  }

  BrokerStatisticsBuilder withStoredBytes(long bytes) {
    storedBytes = OptionalLong.of(bytes);
    return this;
  }

  BrokerStatisticsBuilder withAlarm(String raised) {
    alarm = raised;
    return this;
  }

  public BrokerStatistics build() {
    return new BrokerStatistics(
        source,
        age,
        lag,
        spread,
        backlog,
        mayHideDelayed,
        unacked,
        unackedLimit,
        consumers,
        drainingKeys,
        drainingUnacked,
        drainingHolder,
        dispatchThrottled,
        publishThrottled,
        storedBytes,
        alarm);
  }
}
