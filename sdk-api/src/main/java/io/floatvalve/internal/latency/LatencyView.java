package io.floatvalve.internal.latency;

import io.floatvalve.Latency;
import java.util.EnumMap;
import java.util.Locale;
import java.util.Map;
import org.HdrHistogram.Histogram;

/**
 * Implements the public {@link Latency} with a {@link LatencySnapshot}.
 *
 * @param names the name of each public stage in the snapshot
 */
public record LatencyView(LatencySnapshot snapshot, Map<Latency.Stage, String> names)
    implements Latency {
  /** The calls in {@code HANDLER} that have failed. Only logs have this series. */
  public static final String FAILED = "failed_calls";

  /** The failed calls to which {@code backOffOn} applied. Only logs have this series. */
  public static final String OUTAGE = "outage_failures";

  /** The failed calls whose message could not be decoded. Only logs have this series. */
  public static final String UNDECODABLE = "decoding_failures";

  /** The messages in {@code END_TO_END} that were retried. Only logs have this series. */
  public static final String RETRIED = "retried_messages";

  /** The time until each outcome other than {@code Confirmed}. Only logs have this series. */
  public static final String UNCONFIRMED = "unconfirmed_messages";

  /** Those of the unconfirmed messages that were returned. Only logs have this series. */
  public static final String RETURNED = "returned_messages";

  private static final Map<Latency.Stage, String> CONSUMER_STAGES =
      new EnumMap<>(
          Map.of(
              Latency.Stage.TRANSIT, "published-arrived",
              Latency.Stage.PREFETCH, "arrived-started",
              Latency.Stage.HANDLER, "started-handled",
              Latency.Stage.END_TO_END, "published-handled"));

  private static final Map<Latency.Stage, String> PUBLISHER_STAGES =
      new EnumMap<>(
          Map.of(
              Latency.Stage.PUBLISH, "due-confirmed",
              Latency.Stage.SEND_QUEUE, "queued-sent",
              Latency.Stage.CONFIRM, "sent-confirmed"));

  public static LatencyView ofPublisher(LatencySnapshot snapshot) {
    return new LatencyView(snapshot, PUBLISHER_STAGES);
  }

  public static LatencyView ofConsumer(LatencySnapshot snapshot) {
    return new LatencyView(snapshot, CONSUMER_STAGES);
  }

  public Distribution distribution(Stage stage) {
    String name = names.get(stage);
    return name == null ? Distribution.EMPTY : snapshot.stageOrEmpty(name);
  }

  @Override
  public Histogram histogram(Stage stage) {
    Distribution latencies = distribution(stage);
    return latencies.count() == 0 ? new Histogram(2) : latencies.histogram();
  }

  @Override
  public Latency since(Latency earlier) {
    if (earlier instanceof LatencyView before) {
      return new LatencyView(snapshot.since(before.snapshot), names);
    }
    throw new IllegalArgumentException("earlier must be a result of latency(), was " + earlier);
  }

  /** Returns a table with one line for each stage that has latencies. */
  @Override
  public String toString() {
    StringBuilder table = new StringBuilder();
    table.append(line("stage", "count", "p50", "p99", "p99.9", "max"));
    for (Stage stage : Stage.values()) {
      Histogram times = histogram(stage);
      if (times.getTotalCount() > 0) {
        table
            .append('\n')
            .append(
                line(
                    stage.name().toLowerCase(Locale.ROOT).replace('_', ' '),
                    String.format(Locale.ROOT, "%,d", times.getTotalCount()),
                    time(times.getValueAtPercentile(50)),
                    time(times.getValueAtPercentile(99)),
                    time(times.getValueAtPercentile(99.9)),
                    time(times.getMaxValue())));
      }
    }
    return table.toString();
  }

  private static String line(Object... cells) {
    return String.format(Locale.ROOT, "%-11s%14s%10s%10s%10s%10s", cells);
  }

  private static String time(long nanos) {
    double millis = nanos / 1e6;
    double hours = millis / 3_600_000;
    if (hours >= 48) {
      return String.format(Locale.ROOT, "%.1f days", hours / 24);
    } else if (hours >= 1) {
      return String.format(Locale.ROOT, "%.2f h", hours);
    } else if (millis >= 1_000) {
      return String.format(Locale.ROOT, "%.1f s", millis / 1_000);
    }
    return String.format(Locale.ROOT, millis < 10 ? "%.2f ms" : "%.0f ms", millis);
  }
}
