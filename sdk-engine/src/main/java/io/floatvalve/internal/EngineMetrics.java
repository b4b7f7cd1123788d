package io.floatvalve.internal;

import io.floatvalve.Metric;
import io.floatvalve.PublishOutcome;
import io.floatvalve.internal.consume.diagnosis.ConsumerMetricsSource;
import io.floatvalve.internal.health.BrokerStatistics;
import io.floatvalve.internal.health.BrokerStatisticsReader;
import io.floatvalve.internal.health.ConsumerStatus;
import io.floatvalve.internal.health.PublisherStatus;
import io.floatvalve.internal.latency.LatencySnapshot;
import io.floatvalve.internal.latency.LatencyView;
import io.floatvalve.internal.latency.RecentLatency;
import io.floatvalve.internal.metrics.LatencyMetrics;
import io.floatvalve.internal.metrics.MetricList;
import io.floatvalve.internal.metrics.NameGroups;
import io.floatvalve.internal.publish.PublisherEngine;
import io.floatvalve.internal.rate.PeakSecond;
import io.floatvalve.internal.rate.Usage;
import io.floatvalve.internal.spi.Address;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.WeakHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/**
 * Converts the status and the latencies of all publishers and consumers into the list that {@code
 * Messaging.metrics} returns. The work is done when the metrics are read, not for each message.
 * Their names must not change, because dashboards and alerts use them.
 */
final class EngineMetrics {
  private static final double NANOS_PER_SECOND = 1e9;

  /** The latency percentiles cover at least this time, and at most twice this time. */
  private static final long PERIOD_NANOS = TimeUnit.SECONDS.toNanos(30);

  private static final LatencyMetrics PUBLISHER_LATENCY = new LatencyMetrics("publisher");
  private static final LatencyMetrics CONSUMER_LATENCY = new LatencyMetrics("consumer");

  private final NameGroups<PublisherEngine> publishers =
      new NameGroups<>(each -> each.settings().name(), EngineMetrics::ofPublisher);
  private final NameGroups<ConsumerMetricsSource> consumers =
      new NameGroups<>(ConsumerMetricsSource::name, EngineMetrics::ofConsumer);

  /** The recent latencies of each publisher and consumer. This object's lock guards the map. */
  private final Map<Object, RecentLatency> recent = new WeakHashMap<>();

  private final BrokerStatisticsReader statistics;

  EngineMetrics(BrokerStatisticsReader statistics) {
    this.statistics = statistics;
  }

  NameGroups<PublisherEngine> publishers() {
    return publishers;
  }

  NameGroups<ConsumerMetricsSource> consumers() {
    return consumers;
  }

  /** Returns the current metrics of all publishers and consumers. */
  synchronized List<Metric> read() {
    MetricList list = new MetricList();
    for (NameGroups.Group<PublisherEngine> group : publishers.groups()) {
      group.open().forEach(each -> ofPublisher(each).forEach(list::add));
      group.closedCounters().forEach(list::add);
      PUBLISHER_LATENCY.addPercentiles(
          list,
          group.name(),
          LatencyView.ofPublisher(recentOfAll(group, PublisherEngine::latency)));
    }
    for (NameGroups.Group<ConsumerMetricsSource> group : consumers.groups()) {
      group.open().forEach(each -> ofConsumer(each).forEach(list::add));
      group.closedCounters().forEach(list::add);
      CONSUMER_LATENCY.addPercentiles(
          list,
          group.name(),
          LatencyView.ofConsumer(recentOfAll(group, ConsumerMetricsSource::latency)));
    }
    readBrokerSide().forEach(list::add);
    return list.toList();
  }

  /** Returns the numbers from the broker's management API, or nothing if none is set. */
  List<Metric> readBrokerSide() {
    MetricList list = new MetricList();
    for (NameGroups.Group<ConsumerMetricsSource> group : consumers.groups()) {
      group.open().forEach(each -> addBrokerSide(list, each));
    }
    return list.toList();
  }

  private void addBrokerSide(MetricList list, ConsumerMetricsSource consumer) {
    String name = consumer.name();
    backlog(consumer.addresses(), consumer)
        .ifPresent(count -> list.gauge(MetricList.BACKLOG, count, "consumer", name));
    Address dead = consumer.deadLetter();
    // An exchange stores nothing. On Pulsar, the consumer's subscription keeps its dead letters.
    if (dead != null && dead.kind() != Address.Kind.EXCHANGE) {
      backlog(List.of(dead), consumer)
          .ifPresent(
              count ->
                  list.gauge(
                      MetricList.DEAD_LETTERS,
                      count,
                      "consumer",
                      name,
                      "destination",
                      dead.name()));
    }
  }

  /** Returns NaN if the broker has not reported the number. */
  private Optional<Double> backlog(List<Address> addresses, ConsumerMetricsSource consumer) {
    return statistics
        .of(addresses, consumer.group(), "")
        .map(BrokerStatistics::backlog)
        .map(count -> count.isPresent() ? (double) count.getAsLong() : Double.NaN);
  }

  private static List<Metric> ofPublisher(PublisherEngine publisher) {
    MetricList list = new MetricList();
    String name = publisher.settings().name();
    PublisherStatus s = publisher.status();
    for (PublishOutcome.Kind each : PublishOutcome.Kind.values()) {
      list.counter(
          "floatvalve.publisher.messages", s.count(each), "publisher", name, "outcome", word(each));
    }
    for (PublishOutcome.Reason each : PublishOutcome.Reason.values()) {
      list.counter(
          "floatvalve.publisher.unconfirmed",
          s.outcomes().byReason().getOrDefault(each, 0L),
          "publisher",
          name,
          "reason",
          word(each));
    }
    String[] tags = {"publisher", name};
    list.counter("floatvalve.publisher.resends", s.outcomes().resent(), tags);
    list.counter("floatvalve.publisher.reconnects", s.connection().reopened(), tags);
    list.gauge(
        "floatvalve.publisher.disconnected",
        s.state() == PublisherStatus.State.RECOVERING ? 1 : 0,
        tags);
    list.gauge("floatvalve.publisher.blocked", s.blocking().active() ? 1 : 0, tags);
    list.gauge("floatvalve.publisher.queued", s.queued().messages(), tags);
    list.gauge("floatvalve.publisher.queued.bytes", s.queued().bytes(), tags);
    list.gauge("floatvalve.publisher.in.flight", s.inFlight().messages(), tags);
    list.gauge("floatvalve.publisher.in.flight.bytes", s.inFlight().bytes(), tags);
    list.gauge("floatvalve.publisher.in.flight.limit", s.window().size(), tags);
    list.gauge(
        "floatvalve.publisher.oldest.unconfirmed.seconds", seconds(s.inFlight().oldest()), tags);
    addRates(list, "floatvalve.publisher.", publisher.usage(), tags);
    PUBLISHER_LATENCY.addCounters(list, name, LatencyView.ofPublisher(publisher.latency()));
    return list.toList();
  }

  private static List<Metric> ofConsumer(ConsumerMetricsSource consumer) {
    MetricList list = new MetricList();
    String name = consumer.name();
    ConsumerStatus s = consumer.status();
    addResult(list, name, "acknowledged", s.outcomes().acknowledged());
    addResult(list, name, "retried", s.allRetries());
    addResult(list, name, "dead_lettered", s.outcomes().deadLettered());
    addResult(list, name, "discarded", s.outcomes().discarded());
    addResult(list, name, "requeued", s.outcomes().requeued());
    addResult(list, name, "connection_lost", s.outcomes().lost());
    String[] tags = {"consumer", name};
    list.counter("floatvalve.consumer.received", s.polled(), tags);
    list.counter("floatvalve.consumer.redelivered", s.totals().redelivered(), tags);
    list.counter("floatvalve.consumer.unreadable", s.totals().unreadable(), tags);
    list.counter("floatvalve.consumer.reconnects", s.channel().reopened(), tags);
    list.gauge(
        "floatvalve.consumer.disconnected",
        s.state() == ConsumerStatus.State.RECOVERING ? 1 : 0,
        tags);
    list.gauge(
        "floatvalve.consumer.round.trip.seconds",
        s.channel().roundTrip().isZero() ? Double.NaN : seconds(s.channel().roundTrip()),
        tags);
    list.gauge("floatvalve.consumer.prefetch", s.buffer().prefetch(), tags);
    double collected = s.unsettled().collected();
    list.gauge("floatvalve.consumer.waiting", collected + s.unsettled().waiting(), tags);
    list.gauge("floatvalve.consumer.waiting.bytes", s.buffer().bytes(), tags);
    list.gauge("floatvalve.consumer.retries.waiting", s.waitingRetries(), tags);
    list.gauge("floatvalve.consumer.handlers.busy", s.handlers().calls(), tags);
    list.gauge("floatvalve.consumer.handlers.limit", s.handlers().limit(), tags);
    list.gauge(
        "floatvalve.consumer.unacknowledged",
        collected
            + s.unsettled().early()
            + s.unsettled().waitingInEngine()
            + s.inHandlers()
            + s.failures().pending(),
        tags);
    list.gauge("floatvalve.consumer.unacknowledged.bytes", s.unsettled().bytes(), tags);
    list.gauge(
        "floatvalve.consumer.oldest.unacknowledged.seconds", seconds(s.unsettled().oldest()), tags);
    addRates(list, "floatvalve.consumer.", consumer.usage(), tags);
    CONSUMER_LATENCY.addCounters(list, name, LatencyView.ofConsumer(consumer.latency()));
    return list.toList();
  }

  private static void addResult(MetricList list, String name, String result, long count) {
    list.counter("floatvalve.consumer.messages", count, "consumer", name, "result", result);
  }

  /**
   * Adds the message rate and the byte rate in the busiest second of the last minute. An average
   * would hide short peaks.
   */
  private static void addRates(MetricList list, String prefix, Usage usage, String[] tags) {
    PeakSecond.Reading messages = usage.messages();
    list.gauge(prefix + "busiest.second.messages", messages.peak(), tags);
    list.gauge(prefix + "busiest.second.bytes", usage.bytes().peak(), tags);
    list.gauge(prefix + "rate.limit.used.ratio", usage.limitShare(), tags);
    list.counter(prefix + "rate.limited.seconds", seconds(usage.limited()), tags);
  }

  private LatencySnapshot recent(Object source, LatencySnapshot all) {
    long now = System.nanoTime();
    return recent
        .computeIfAbsent(source, each -> new RecentLatency(PERIOD_NANOS, now))
        .at(now, all);
  }

  private <E> LatencySnapshot recentOfAll(
      NameGroups.Group<E> group, Function<E, LatencySnapshot> latencyOf) {
    return group.open().stream()
        .map(each -> recent(each, latencyOf.apply(each)))
        .reduce(LatencySnapshot.empty(), LatencySnapshot::plus);
  }

  private static double seconds(Duration time) {
    return time.toNanos() / NANOS_PER_SECOND;
  }

  private static String word(Enum<?> value) {
    return value.name().toLowerCase(Locale.ROOT);
  }
}
