package io.floatvalve.test;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Metric;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** Dashboards and alerts use these names and tags. Add new metrics here, and never remove one. */
final class ReleasedMetricsTest {
  /**
   * The type, the name, and the values of each tag other than {@code publisher} and {@code
   * consumer}.
   */
  private static final String RELEASED =
      """
      COUNTER publisher.messages outcome=confirmed,returned,nacked,unknown,not_sent
      COUNTER publisher.unconfirmed reason=no_route,refused,timeout,connection_lost,channel_closed
      COUNTER publisher.unconfirmed reason=no_connection,connection_blocked,queue_full
      COUNTER publisher.unconfirmed reason=rate_limited,too_large,invalid,interrupted,closed
      COUNTER publisher.resends
      COUNTER publisher.reconnects
      COUNTER publisher.rate.limited.seconds
      GAUGE publisher.disconnected
      GAUGE publisher.blocked
      GAUGE publisher.queued
      GAUGE publisher.queued.bytes
      GAUGE publisher.in.flight
      GAUGE publisher.in.flight.bytes
      GAUGE publisher.in.flight.limit
      GAUGE publisher.oldest.unconfirmed.seconds
      GAUGE publisher.busiest.second.messages
      GAUGE publisher.busiest.second.bytes
      GAUGE publisher.rate.limit.used.ratio
      GAUGE publisher.latency.seconds stage=publish,send_queue,confirm percentile=50,99,99.9,100
      COUNTER consumer.messages result=acknowledged,retried,dead_lettered,requeued,connection_lost
      COUNTER consumer.received
      COUNTER consumer.redelivered
      COUNTER consumer.unreadable
      COUNTER consumer.reconnects
      COUNTER consumer.rate.limited.seconds
      GAUGE consumer.disconnected
      GAUGE consumer.prefetch
      GAUGE consumer.waiting
      GAUGE consumer.waiting.bytes
      GAUGE consumer.retries.waiting
      GAUGE consumer.handlers.busy
      GAUGE consumer.handlers.limit
      GAUGE consumer.unacknowledged
      GAUGE consumer.unacknowledged.bytes
      GAUGE consumer.oldest.unacknowledged.seconds
      GAUGE consumer.busiest.second.messages
      GAUGE consumer.busiest.second.bytes
      GAUGE consumer.rate.limit.used.ratio
      GAUGE consumer.latency.seconds stage=transit,prefetch percentile=50,99,99.9,100
      GAUGE consumer.latency.seconds stage=handler,end_to_end percentile=50,99,99.9,100
      COUNTER consumer.messages result=discarded
      COUNTER publisher.latency.count stage=publish,send_queue,confirm
      COUNTER publisher.latency.sum.seconds stage=publish,send_queue,confirm
      COUNTER publisher.latency.buckets stage=publish,send_queue,confirm le=BOUNDS
      COUNTER consumer.latency.count stage=transit,prefetch,handler,end_to_end
      COUNTER consumer.latency.sum.seconds stage=transit,prefetch,handler,end_to_end
      COUNTER consumer.latency.buckets stage=transit,prefetch,handler,end_to_end le=BOUNDS
      GAUGE consumer.round.trip.seconds
      GAUGE health.status status=up,degraded,down
      """;

  private static final String BOUNDS =
      "0.0005,0.001,0.0025,0.005,0.01,0.025,0.05,0.1,0.25,0.5,1,2.5,5,10,30,60,300,+Inf";

  private record Series(String type, String name, Map<String, String> tags) {
    static Series of(Metric metric) {
      return new Series(metric.type().name(), metric.name(), metric.tags());
    }

    Series withTag(String tag, String value) {
      Map<String, String> more = new TreeMap<>(tags);
      more.put(tag, value);
      return new Series(type, name, more);
    }
  }

  @Test
  void metrics_keepTheirNamesTypesAndTags() {
    try (var messaging = InMemoryMessaging.create()) {
      messaging.declare("orders");
      messaging.publisher("orders").open();
      messaging.consumer("orders").start(delivery -> {});

      assertThat(messaging.metrics().stream().map(Series::of))
          .containsExactlyInAnyOrderElementsOf(
              RELEASED.lines().flatMap(line -> parse(line).stream()).toList());
    }
  }

  private static List<Series> parse(String line) {
    String[] words = line.replace("BOUNDS", BOUNDS).split("[ =]", -1);
    String owner = words[1].substring(0, words[1].indexOf('.'));
    List<Series> all =
        List.of(
            new Series(
                words[0],
                "floatvalve." + words[1],
                owner.equals("health") ? Map.of() : Map.of(owner, "orders")));
    for (int i = 2; i < words.length; i += 2) {
      List<Series> tagged = new ArrayList<>();
      for (String value : words[i + 1].split(",", -1)) {
        for (Series each : all) {
          tagged.add(each.withTag(words[i], value));
        }
      }
      all = tagged;
    }
    return all;
  }
}
