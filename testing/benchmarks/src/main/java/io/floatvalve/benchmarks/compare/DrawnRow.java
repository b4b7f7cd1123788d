package io.floatvalve.benchmarks.compare;

import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.compare.Row.Publishing;
import io.floatvalve.benchmarks.compare.Row.Trouble;
import io.floatvalve.benchmarks.library.Consuming;
import io.floatvalve.testkit.Pairwise;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * One value of each dimension. The name has them all, so it is enough to run the row again.
 *
 * <p>The work takes about 5 seconds if nothing goes wrong, and every consumer has {@code
 * deadLetter}. A seed chooses 20 rows that contain many different pairs of values. {@code QUORUM}
 * is a queue from {@code declare}, without a delivery limit. {@code DELIVERY_LIMIT} has the default
 * limit of the broker, and {@code SINGLE_ACTIVE} also has a single active consumer.
 */
record DrawnRow(Source source, Use use, Work work, Place place, Heap heap, Life life) {
  enum Source {
    CLASSIC,
    QUORUM,
    DELIVERY_LIMIT,
    SINGLE_ACTIVE,
    TOPIC,
    IDLE_PARTITIONS
  }

  enum Use {
    UNORDERED(Consuming.UNORDERED),
    ORDERED(Consuming.ORDERED),
    BY_KEY(Consuming.BY_KEY),
    BATCHES(Consuming.BATCHES),
    PULL(Consuming.PULL),
    FORWARD(Consuming.UNORDERED),
    PUBLISH(Consuming.NONE),
    PUBLISH_LISTS(Consuming.NONE),
    NEVER_BLOCK(Consuming.NONE),
    KEPT_FUTURES(Consuming.NONE),
    CALLBACKS_5MS(Consuming.NONE),
    CALLBACKS_50MS(Consuming.NONE);

    final Consuming consuming;

    Use(Consuming consuming) {
      this.consuming = consuming;
    }
  }

  enum Work {
    SMALL,
    LARGE,
    LIGHT,
    LONG_JOBS,
    THREE_KEYS,
    RETRIES
  }

  enum Place {
    NEAR,
    FAR,
    SLOW_LINK,
    IDLE_CONSUMERS,
    IDLE_PUBLISHERS,
    SECOND_JOB
  }

  enum Heap {
    HEAP_256MB,
    HEAP_1GB
  }

  enum Life {
    UNDISTURBED,
    RESTARTS,
    RESTARTS_IN_OUTAGE,
    KILLS,
    SIGTERM,
    ALARM,
    STALL,
    BROKER_OUTAGE,
    HANDLER_OUTAGE,
    HANDOVER
  }

  private static final int ROWS_PER_SEED = 20;

  /** How long the work takes if nothing goes wrong. */
  private static final int WORK_SECONDS = 5;

  /** At half the usual rate, the instance that stays can catch up. */
  private static final int HANDOVER_SECONDS = 2 * WORK_SECONDS;

  private static final int BATCH_SIZE = 10;
  private static final int IDLE = 20;

  static List<DrawnRow> draw(long seed) {
    return Pairwise.choose(possible(), DrawnRow::weightedValues, seed, ROWS_PER_SEED);
  }

  static Optional<Row> named(String name) {
    String[] parts = name.toUpperCase(Locale.ROOT).replace('-', '_').split("/", -1);
    if (parts.length != 7) {
      return Optional.empty();
    }
    try {
      return Optional.of(
              new DrawnRow(
                  Source.valueOf(parts[1]),
                  Use.valueOf(parts[2]),
                  Work.valueOf(parts[3]),
                  Place.valueOf(parts[4]),
                  Heap.valueOf(parts[5]),
                  Life.valueOf(parts[6])))
          .filter(DrawnRow::isPossible)
          .map(DrawnRow::toRow)
          .filter(row -> row.name.equals(name));
    } catch (IllegalArgumentException unknownValue) {
      return Optional.empty();
    }
  }

  static List<DrawnRow> possible() {
    List<DrawnRow> all = new ArrayList<>();
    for (Source source : Source.values()) {
      for (Use use : Use.values()) {
        for (Work work : Work.values()) {
          for (Place place : Place.values()) {
            for (Heap heap : Heap.values()) {
              for (Life life : Life.values()) {
                all.add(new DrawnRow(source, use, work, place, heap, life));
              }
            }
          }
        }
      }
    }
    return all.stream().filter(DrawnRow::isPossible).toList();
  }

  /** A value is left out where it would change nothing, or where the API does not offer it. */
  private boolean isPossible() {
    boolean consumes = use.consuming != Consuming.NONE;
    boolean publishes = !consumes || use == Use.FORWARD;
    boolean sourceFits =
        consumes || (source != Source.DELIVERY_LIMIT && source != Source.SINGLE_ACTIVE);
    boolean placeFits =
        switch (place) {
          case NEAR, FAR, IDLE_CONSUMERS, IDLE_PUBLISHERS -> true;
          case SLOW_LINK -> publishes && !exceedsASmallHeap();
          // The messages of the second job are as large as the others.
          case SECOND_JOB -> publishes && work != Work.LARGE;
        };
    boolean workFits =
        switch (work) {
          case LARGE -> true;
          case SMALL, LIGHT -> use != Use.KEPT_FUTURES;
          case LONG_JOBS -> consumes;
          case THREE_KEYS -> use == Use.BY_KEY;
          // With ordered(), the time would be the sum of all retry delays.
          case RETRIES -> consumes && use != Use.ORDERED;
        };
    boolean lifeFits =
        switch (life) {
          case UNDISTURBED, RESTARTS, SIGTERM, STALL, BROKER_OUTAGE -> true;
          case KILLS -> consumes;
          case RESTARTS_IN_OUTAGE, HANDLER_OUTAGE -> consumes && use != Use.PULL;
          case ALARM -> broker() == Broker.Kind.RABBIT;
          case HANDOVER -> consumes && allowsTwoInstances();
        };
    return sourceFits && placeFits && workFits && lifeFits;
  }

  /** On RabbitMQ, two instances keep an order only with a single active consumer. */
  private boolean allowsTwoInstances() {
    return (use != Use.ORDERED && use != Use.BY_KEY)
        || source == Source.SINGLE_ACTIVE
        || broker() == Broker.Kind.PULSAR;
  }

  /** Only so many bytes show whether futures or waiting callbacks hold on to their payloads. */
  private boolean exceedsASmallHeap() {
    return work == Work.LARGE && (use == Use.KEPT_FUTURES || use == Use.CALLBACKS_5MS);
  }

  List<String> values() {
    return Stream.<Enum<?>>of(source, use, work, place, heap, life).map(Enum::name).toList();
  }

  /** Names the use twice, or a use that fits few other values would often not be drawn. */
  private List<String> weightedValues() {
    return Stream.concat(values().stream(), Stream.of("again " + use)).toList();
  }

  private Broker.Kind broker() {
    return source == Source.TOPIC || source == Source.IDLE_PARTITIONS
        ? Broker.Kind.PULSAR
        : Broker.Kind.RABBIT;
  }

  Row toRow() {
    String name = String.join("/", values()).toLowerCase(Locale.ROOT).replace('_', '-');
    Row row = new Row(broker(), name, messages()).heap(heap == Heap.HEAP_256MB ? 256 : 1_024);
    return withLife(withPlace(withWork(withSource(withUse(row)))));
  }

  private int messages() {
    return switch (work) {
      case SMALL, THREE_KEYS, RETRIES -> 1_000;
      case LARGE -> exceedsASmallHeap() ? 3_000 : 300;
      case LIGHT -> 100;
      case LONG_JOBS -> 3 * messagesAtOnce();
    };
  }

  private int messagesAtOnce() {
    int handlers = work == Work.THREE_KEYS ? 3 : use.consuming.handlers;
    return use == Use.BATCHES || use == Use.PULL ? handlers * BATCH_SIZE : handlers;
  }

  private Row withUse(Row row) {
    if (use.consuming == Consuming.NONE || work == Work.LIGHT) {
      row.steady(row.messages / WORK_SECONDS);
    }
    if (use.consuming != Consuming.NONE) {
      int millis = work == Work.LIGHT ? 5 : WORK_SECONDS * 1_000 * messagesAtOnce() / row.messages;
      row.consume(use.consuming, millis).deadLetters();
    }
    return switch (use) {
      case UNORDERED, ORDERED, PUBLISH -> row;
      case BY_KEY -> row.keys(Keys.EVEN);
      case BATCHES, PULL -> row.batchesOf(BATCH_SIZE);
      case FORWARD -> row.forward();
      case PUBLISH_LISTS ->
          row.listsOf(row.messages / WORK_SECONDS)
              .publishAt(number -> number / row.listSize * 1_000)
              .publish(Publishing.LIST);
      case NEVER_BLOCK -> row.neverBlock();
      case KEPT_FUTURES -> row.keepFutures();
      case CALLBACKS_5MS -> row.callbacks(5);
      case CALLBACKS_50MS -> row.callbacks(50);
    };
  }

  private Row withSource(Row row) {
    return switch (source) {
      case QUORUM, TOPIC -> row;
      case CLASSIC -> row.classic();
      case DELIVERY_LIMIT -> row.deliveryLimit();
      case SINGLE_ACTIVE -> row.singleActiveConsumer();
      case IDLE_PARTITIONS -> row.oneBusyPartitionOf(16);
    };
  }

  private Row withWork(Row row) {
    return switch (work) {
      case SMALL, LIGHT, LONG_JOBS -> row;
      case LARGE -> (exceedsASmallHeap() ? row.busy() : row).bytes(100_000);
      case THREE_KEYS -> row.keys(Keys.THREE);
      // The fixed row "failing-batches-fixed-cost" shows the price if calls are not proportional.
      case RETRIES -> row.trouble(Trouble.RETRIES).proportionalCalls();
    };
  }

  private Row withPlace(Row row) {
    return switch (place) {
      case NEAR -> row;
      case FAR -> row.roundTrip(20);
      case SLOW_LINK -> row.link(work == Work.LARGE ? 3_000_000 : 50_000);
      case IDLE_CONSUMERS -> row.idleConsumers(IDLE);
      case IDLE_PUBLISHERS -> row.idlePublishers(IDLE);
      case SECOND_JOB -> row.secondJob();
    };
  }

  private Row withLife(Row row) {
    // Pulsar's client needs 2 s to close. Many consumers can need as long to start and close.
    int restartSeconds = broker() == Broker.Kind.PULSAR || place == Place.IDLE_CONSUMERS ? 80 : 30;
    return switch (life) {
      case UNDISTURBED -> row;
      case RESTARTS -> row.restarts(25).lasts(restartSeconds);
      case RESTARTS_IN_OUTAGE ->
          row.restarts(25).trouble(Trouble.OUTAGE_UNTIL_LAST_START).lasts(restartSeconds);
      case KILLS -> row.kills(4, 1_000).trouble(Trouble.OUTAGE_UNTIL_LAST_START).lasts(15);
      case SIGTERM -> row.trouble(Trouble.SIGTERM).lasts(10);
      case ALARM -> row.trouble(Trouble.ALARM).lasts(15);
      case STALL -> row.trouble(Trouble.STALL).lasts(10);
      case BROKER_OUTAGE -> row.trouble(Trouble.BROKER_OUTAGE).lasts(15);
      case HANDLER_OUTAGE -> row.trouble(Trouble.HANDLER_OUTAGE).lasts(15);
      case HANDOVER ->
          row.trouble(Trouble.HANDOVER)
              .publishAt(number -> number * HANDOVER_SECONDS * 1_000 / row.messages)
              .lasts(HANDOVER_SECONDS);
    };
  }
}
