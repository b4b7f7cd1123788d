package io.floatvalve.internal;

import io.floatvalve.Latency;
import io.floatvalve.Metric;
import io.floatvalve.PublishOutcome;
import io.floatvalve.internal.consume.ConsumerStatus;
import io.floatvalve.internal.consume.Consumers;
import io.floatvalve.internal.latency.LatencySnapshot;
import io.floatvalve.internal.latency.LatencyView;
import io.floatvalve.internal.latency.RecentLatency;
import io.floatvalve.internal.publish.PublisherEngine;
import io.floatvalve.internal.publish.PublisherStatus;
import io.floatvalve.internal.publish.Publishers;
import io.floatvalve.internal.rate.PeakSecond;
import io.floatvalve.internal.rate.Usage;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.WeakHashMap;
import java.util.concurrent.TimeUnit;
import org.HdrHistogram.Histogram;

/**
 * Reads the metrics of all publishers and consumers. The names of the metrics must not change,
 * because dashboards and alerts use them.
 */
final class EngineMetrics {
  private static final double NANOS_PER_SECOND = 1e9;

  /** The latency percentiles cover at least this time, and at most twice this time. */
  private static final long PERIOD_NANOS = TimeUnit.SECONDS.toNanos(30);

  private final Publishers publishing;
  private final Consumers consuming;

  /** The recent latencies of each publisher and consumer. This object's lock guards the map. */
  private final Map<Object, RecentLatency> recent = new WeakHashMap<>();

  EngineMetrics(Publishers publishing, Consumers consuming) {
    this.publishing = publishing;
    this.consuming = consuming;
  }

  /** Returns the current metrics of all publishers and consumers. */
  synchronized List<Metric> read() {
    MetricList list = new MetricList();
    publishing.publishers().forEach(each -> addPublisher(list, each));
    consuming.statistics().forEach(each -> addConsumer(list, each));
    return list.toList();
  }

  private void addPublisher(MetricList list, PublisherEngine publisher) {
    String name = publisher.settings().name();
    PublisherStatus s = publisher.status();
    for (PublishOutcome.Kind each : PublishOutcome.Kind.values()) {
      list.counter(
          "floatvalve.publisher.messages",
          s.outcomes().getOrDefault(each, 0L),
          "publisher",
          name,
          "outcome",
          word(each));
    }
    for (PublishOutcome.Reason each : PublishOutcome.Reason.values()) {
      list.counter(
          "floatvalve.publisher.unconfirmed",
          s.unconfirmed().getOrDefault(each, 0L),
          "publisher",
          name,
          "reason",
          word(each));
    }
    String[] tags = {"publisher", name};
    list.counter("floatvalve.publisher.resends", s.retried(), tags);
    list.counter("floatvalve.publisher.reconnects", s.reopened(), tags);
    list.gauge(
        "floatvalve.publisher.disconnected",
        s.state() == PublisherStatus.State.RECOVERING ? 1 : 0,
        tags);
    list.gauge(
        "floatvalve.publisher.blocked", s.flow() == PublisherStatus.Flow.BLOCKED ? 1 : 0, tags);
    list.gauge("floatvalve.publisher.queued", s.queued(), tags);
    list.gauge("floatvalve.publisher.queued.bytes", s.queuedBytes(), tags);
    list.gauge("floatvalve.publisher.in.flight", s.inFlight(), tags);
    list.gauge("floatvalve.publisher.in.flight.bytes", s.inFlightBytes(), tags);
    list.gauge("floatvalve.publisher.in.flight.limit", s.window(), tags);
    list.gauge(
        "floatvalve.publisher.oldest.unconfirmed.seconds", seconds(s.oldestInFlight()), tags);
    addRates(list, "floatvalve.publisher.", publisher.usage(), tags);
    addLatencies(
        list,
        "floatvalve.publisher.latency.seconds",
        LatencyView.ofPublisher(recent(publisher, publisher.latency())),
        List.of(Latency.Stage.PUBLISH, Latency.Stage.SEND_QUEUE, Latency.Stage.CONFIRM),
        tags);
  }

  private void addConsumer(MetricList list, Consumers.Statistics consumer) {
    String name = consumer.name();
    ConsumerStatus s = consumer.status();
    addResult(list, name, "acknowledged", s.acknowledged());
    addResult(list, name, "retried", s.allRetries());
    addResult(list, name, "dead_lettered", s.rejected());
    addResult(list, name, "requeued", s.requeued());
    addResult(list, name, "connection_lost", s.channelLost());
    String[] tags = {"consumer", name};
    list.counter("floatvalve.consumer.received", s.polled(), tags);
    list.counter("floatvalve.consumer.redelivered", s.redelivered(), tags);
    list.counter("floatvalve.consumer.unreadable", s.broken(), tags);
    list.counter("floatvalve.consumer.reconnects", s.reopened(), tags);
    list.gauge(
        "floatvalve.consumer.disconnected",
        s.state() == ConsumerStatus.State.RECOVERING ? 1 : 0,
        tags);
    list.gauge("floatvalve.consumer.prefetch", s.prefetch(), tags);
    list.gauge("floatvalve.consumer.waiting", s.waiting(), tags);
    list.gauge("floatvalve.consumer.waiting.bytes", s.bufferedBytes(), tags);
    list.gauge("floatvalve.consumer.handlers.busy", s.inHandlers(), tags);
    list.gauge("floatvalve.consumer.handlers.limit", s.handlerLimit(), tags);
    list.gauge(
        "floatvalve.consumer.unacknowledged",
        (double) s.waitingInEngine() + s.inHandlers() + s.inFailureHandling(),
        tags);
    list.gauge("floatvalve.consumer.unacknowledged.bytes", s.unsettledBytes(), tags);
    list.gauge(
        "floatvalve.consumer.oldest.unacknowledged.seconds", seconds(s.oldestUnsettled()), tags);
    addRates(list, "floatvalve.consumer.", consumer.usage(), tags);
    addLatencies(
        list,
        "floatvalve.consumer.latency.seconds",
        LatencyView.ofConsumer(recent(consumer.consumer(), consumer.latency())),
        List.of(
            Latency.Stage.TRANSIT,
            Latency.Stage.PREFETCH,
            Latency.Stage.HANDLER,
            Latency.Stage.END_TO_END),
        tags);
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
    double used = Math.max(share(messages), share(usage.bytes()));
    list.gauge(prefix + "rate.limit.used.ratio", used, tags);
    list.counter(prefix + "rate.limited.seconds", seconds(usage.limited()), tags);
  }

  private static double share(PeakSecond.Reading reading) {
    return Double.isInfinite(reading.quota()) || reading.quota() <= 0
        ? 0
        : reading.peak() / reading.quota();
  }

  private LatencySnapshot recent(Object source, LatencySnapshot all) {
    long now = System.nanoTime();
    return recent
        .computeIfAbsent(source, each -> new RecentLatency(PERIOD_NANOS, now))
        .at(now, all);
  }

  private static void addLatencies(
      MetricList list, String name, Latency latency, List<Latency.Stage> stages, String[] tags) {
    for (Latency.Stage stage : stages) {
      Histogram histogram = latency.histogram(stage);
      for (double percentile : new double[] {50, 99, 99.9, 100}) {
        list.gauge(
            name,
            histogram.getTotalCount() == 0
                ? Double.NaN
                : histogram.getValueAtPercentile(percentile) / NANOS_PER_SECOND,
            tags[0],
            tags[1],
            "stage",
            word(stage),
            "percentile",
            String.format(Locale.ROOT, "%s", percentile).replaceAll("\\.0$", ""));
      }
    }
  }

  private static double seconds(Duration time) {
    return time.toNanos() / NANOS_PER_SECOND;
  }

  private static String word(Enum<?> value) {
    return value.name().toLowerCase(Locale.ROOT);
  }
}
