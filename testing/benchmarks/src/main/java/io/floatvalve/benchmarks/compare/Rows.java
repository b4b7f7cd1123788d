package io.floatvalve.benchmarks.compare;

import static io.floatvalve.benchmarks.broker.Broker.Kind.PULSAR;
import static io.floatvalve.benchmarks.broker.Broker.Kind.RABBIT;

import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.compare.Row.Publishing;
import io.floatvalve.benchmarks.compare.Row.Trouble;
import io.floatvalve.benchmarks.library.Consuming;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/** The services that are compared. */
final class Rows {
  private static final int KB = 1_000;
  private static final int MB = 1_000_000;

  private Rows() {}

  static List<Row> all() {
    return Stream.of(
            onBoth(RABBIT), onlyOnRabbit(), livesOnRabbit(), onBoth(PULSAR), onlyOnPulsar())
        .flatMap(List::stream)
        .sorted(Comparator.comparing(row -> row.name))
        .toList();
  }

  static Row named(String name) {
    return all().stream()
        .filter(row -> row.name.equals(name))
        .findFirst()
        .or(() -> DrawnRow.named(name))
        .orElseThrow();
  }

  /** Returns the drawn row with this name, or else those rows whose names contain the text. */
  static List<Row> matching(List<Row> rows, String text) {
    return DrawnRow.named(text)
        .map(List::of)
        .orElseGet(() -> rows.stream().filter(row -> row.name.contains(text)).toList());
  }

  private static List<Row> onBoth(Broker.Kind broker) {
    return List.of(
        new Row(broker, "publish/late-confirms", 2_000).steady(200).trouble(Trouble.LATE_CONFIRMS),
        new Row(broker, "publish/late-confirms-light", 400)
            .steady(20)
            .trouble(Trouble.LATE_CONFIRMS),
        new Row(broker, "publish/late-confirms-heavy", 30_000)
            .steady(2_000)
            .trouble(Trouble.LATE_CONFIRMS),
        new Row(broker, "publish/steady-far", 2_000).steady(200).roundTrip(200),
        new Row(broker, "publish/steady-long-stall", 3_000).steady(200).stall(5_000, 8_000),
        new Row(broker, "publish/first-burst-far", 1_000).publish(Publishing.ASYNC).roundTrip(250),
        new Row(broker, "publish/burst-after-quiet", 205)
            .publishAt(number -> Math.min(number, 5) * 1_000)
            .trouble(Trouble.LATE_CONFIRMS)
            .lasts(35),
        new Row(broker, "publish/list-slow-link", 400)
            .bytes(100 * KB)
            .publish(Publishing.LIST)
            .link(MB)
            .lasts(40),
        new Row(broker, "publish/never-block-stall", 300)
            .bytes(100 * KB)
            .publishAt(number -> Row.OUTAGE_START_MILLIS + 200 + 5 * number)
            .neverBlock()
            .trouble(Trouble.STALL)
            .heap(256),
        new Row(broker, "publish/sigterm-slow-link", 800)
            .bytes(50 * KB)
            .publish(Publishing.ASYNC)
            .link(500 * KB)
            .trouble(Trouble.SIGTERM)
            .lasts(35),
        new Row(broker, "consume/pull-100-beside-idle", 300)
            .bytes(100 * KB)
            .consume(Consuming.PULL, 1_000)
            .batchesOf(100)
            .onlyFullBatches()
            .idleConsumers(7)
            .heap(256),
        new Row(broker, "consume/failing-key", 1_500)
            .keys(Keys.EVEN)
            .consume(Consuming.BY_KEY, 30)
            .trouble(Trouble.FAILING_KEY)
            .lasts(15),
        new Row(broker, "consume/uneven-keys-restart", 1_000)
            .keys(Keys.UNEVEN)
            .consume(Consuming.BY_KEY, 50)
            .trouble(Trouble.RESTART),
        new Row(broker, "consume/handler-outage", 800)
            .consume(Consuming.UNORDERED, 80)
            .trouble(Trouble.HANDLER_OUTAGE)
            .lasts(15),
        new Row(broker, "consume/retries", 800)
            .consume(Consuming.UNORDERED, 80)
            .trouble(Trouble.RETRIES),
        new Row(broker, "consume/failing-batches-fixed-cost", 1_000)
            .consume(Consuming.BATCHES, 400)
            .batchesOf(10)
            .trouble(Trouble.RETRIES)
            .lasts(30),
        new Row(broker, "consume/batches-restart", 3_000)
            .consume(Consuming.BATCHES, 1_000)
            .batchesOf(50)
            .trouble(Trouble.RESTART),
        new Row(broker, "service/relay", 8_000).consume(Consuming.UNORDERED, 0).forward().busy(),
        new Row(broker, "service/light-traffic", 60).steady(20).consume(Consuming.UNORDERED, 5),
        new Row(broker, "service/broker-outage", 1_000)
            .bytes(10 * KB)
            .steady(100)
            .consume(Consuming.UNORDERED, 5)
            .trouble(Trouble.BROKER_OUTAGE)
            .heap(128));
  }

  private static List<Row> onlyOnRabbit() {
    return List.of(
        new Row(RABBIT, "publish/loop-slow-link", 400)
            .bytes(100 * KB)
            .publish(Publishing.ASYNC)
            .link(MB)
            .classic()
            .lasts(40),
        new Row(RABBIT, "publish/list-1kb", 25_000).bytes(KB).publish(Publishing.LIST).busy(),
        new Row(RABBIT, "publish/list-200kb", 1_000)
            .bytes(200 * KB)
            .publish(Publishing.LIST)
            .classic()
            .busy(),
        new Row(RABBIT, "publish/one-at-a-time", 3_000)
            .publish(Publishing.BLOCKING)
            .classic()
            .busy(),
        new Row(RABBIT, "consume/backlog", 50_000).consume(Consuming.UNORDERED, 0).classic().busy(),
        new Row(RABBIT, "consume/even-keys-far", 8_000)
            .keys(Keys.EVEN)
            .consume(Consuming.BY_KEY, 1)
            .roundTrip(20)
            .busy(),
        new Row(RABBIT, "consume/pull-far", 400)
            .consume(Consuming.PULL, 10)
            .roundTrip(20)
            .classic(),
        new Row(RABBIT, "consume/ordered-4mb-small-heap", 40)
            .bytes(4 * MB)
            .consume(Consuming.ORDERED, 100)
            .heap(128)
            .busy(),
        new Row(RABBIT, "consume/1mb-small-heap", 150)
            .bytes(MB)
            .consume(Consuming.UNORDERED, 500)
            .heap(128),
        new Row(RABBIT, "service/30-queues", 300)
            .queues(30)
            .steady(60)
            .consume(Consuming.UNORDERED, 5));
  }

  private static List<Row> livesOnRabbit() {
    return List.of(
        new Row(RABBIT, "consume/restart-loop-delivery-limit", 5_000)
            .keys(Keys.EVEN)
            .consume(Consuming.BY_KEY, 5)
            .deliveryLimit()
            .restarts(26)
            .trouble(Trouble.OUTAGE_UNTIL_LAST_START)
            .lasts(45),
        new Row(RABBIT, "consume/keyed-jobs-after-a-kill", 48)
            .keys(Keys.EVEN)
            .consume(Consuming.BY_KEY, 2_000)
            .deadLetters()
            .restarts(3)
            .kills(1, 2_000)
            .trouble(Trouble.OUTAGE_UNTIL_LAST_START)
            .lasts(45),
        new Row(RABBIT, "consume/ordered-kills-in-long-calls", 20)
            .consume(Consuming.ORDERED, 50)
            .deadLetters()
            .restarts(3)
            .kills(4, 13_000)
            .trouble(Trouble.OUTAGE_UNTIL_LAST_START)
            .lasts(60),
        new Row(RABBIT, "consume/pull-far-restarts", 1_000)
            .consume(Consuming.PULL, 50)
            .batchesOf(10)
            .proportionalCalls()
            .trouble(Trouble.RETRIES)
            .deadLetters()
            .roundTrip(20)
            .restarts(25)
            .lasts(45),
        new Row(RABBIT, "service/forward-alarm", 1_000)
            .consume(Consuming.UNORDERED, 80)
            .forward()
            .deadLetters()
            .trouble(Trouble.ALARM)
            .lasts(15));
  }

  private static List<Row> onlyOnPulsar() {
    return List.of(
        new Row(PULSAR, "publish/list-quota", 800).publish(Publishing.LIST).quota(20).lasts(40),
        new Row(PULSAR, "publish/loop-quota", 2_000).publish(Publishing.ASYNC).quota(50).lasts(40),
        new Row(PULSAR, "publish/list-1kb", 80_000).bytes(KB).publish(Publishing.LIST).busy(),
        new Row(PULSAR, "publish/all-different-keys", 15_000)
            .bytes(300)
            .keys(Keys.ALL_DIFFERENT)
            .publish(Publishing.ASYNC)
            .busy(),
        new Row(PULSAR, "consume/backlog", 150_000).consume(Consuming.UNORDERED, 0).busy(),
        new Row(PULSAR, "consume/ordered-far", 400).consume(Consuming.ORDERED, 10).roundTrip(20),
        new Row(PULSAR, "consume/one-of-64-partitions", 1_000)
            .oneBusyPartitionOf(64)
            .consume(Consuming.UNORDERED, 100)
            .roundTrip(20)
            .lasts(30),
        new Row(PULSAR, "consume/1mb-small-heap", 150)
            .bytes(MB)
            .consume(Consuming.UNORDERED, 500)
            .heap(128),
        new Row(PULSAR, "service/32-partitions", 500)
            .partitions(32)
            .keys(Keys.EVEN)
            .steady(100)
            .consume(Consuming.BY_KEY, 5),
        new Row(PULSAR, "service/30-topics", 300)
            .queues(30)
            .steady(60)
            .consume(Consuming.UNORDERED, 5));
  }
}
