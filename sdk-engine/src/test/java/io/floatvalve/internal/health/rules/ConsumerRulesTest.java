package io.floatvalve.internal.health.rules;

import static io.floatvalve.internal.health.rules.ConsumerSnapshotBuilder.millis;
import static io.floatvalve.internal.health.rules.ConsumerSnapshotBuilder.timing;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.internal.health.BrokerStatistics;
import io.floatvalve.internal.health.BrokerStatistics.Member;
import io.floatvalve.internal.health.BrokerStatistics.Spread;
import io.floatvalve.internal.health.ConsumerSnapshot;
import io.floatvalve.internal.health.ConsumerSnapshot.Failing;
import io.floatvalve.internal.health.ConsumerSnapshot.NotStarted;
import io.floatvalve.internal.health.ConsumerStatus;
import io.floatvalve.internal.health.Explanation;
import io.floatvalve.internal.health.Finding;
import io.floatvalve.internal.health.Throttle;
import io.floatvalve.internal.health.Timing;
import io.floatvalve.internal.rate.Peaks;
import io.floatvalve.internal.spi.Ordering;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks which problems {@code explain} finds in which situations of a consumer. */
final class ConsumerRulesTest {
  private static final Duration TWO_SECONDS = Duration.ofSeconds(2);
  private static final Duration THREE_SECONDS = Duration.ofSeconds(3);
  private static final Duration FOUR_SECONDS = Duration.ofSeconds(4);
  private static final Duration TEN_SECONDS = Duration.ofSeconds(10);

  private static Arguments situation(
      String situation, Consumer<ConsumerSnapshotBuilder> change, String... findings) {
    return Arguments.of(situation, change, List.of(findings));
  }

  static ConsumerSnapshot.Overdue overdue(int count, String key, String thread) {
    return new ConsumerSnapshot.Overdue(
        count, THREE_SECONDS, "message 5:17", key, FOUR_SECONDS, thread);
  }

  static BrokerStatisticsBuilder view() {
    return new BrokerStatisticsBuilder("admin", Duration.ofMillis(100));
  }

  static Member thisConsumer(long permits, long unacked, boolean blocked) {
    return new Member("c1", true, OptionalLong.of(permits), OptionalLong.of(unacked), blocked);
  }

  private static Member otherConsumer(long unacked) {
    return new Member("c2", false, OptionalLong.of(0), OptionalLong.of(unacked), false);
  }

  private static void setManyRedeliveries(ConsumerSnapshotBuilder consumer) {
    consumer.messages = 100;
    consumer.handling = timing(100, 10);
    consumer.redelivered = 80;
  }

  static Stream<Arguments> situations() {
    return Stream.of(
        situation("steady load", consumer -> {}),
        situation("no messages", consumer -> consumer.idle(Duration.ofHours(3))),
        situation("messages wait for 1.9 s", consumer -> consumer.overloaded(millis(1_900))),
        situation(
            "all handlers are busy", consumer -> consumer.overloaded(TWO_SECONDS), "handlers-busy"),
        situation(
            "handlers are busy for 89 % of the time",
            consumer -> {
              consumer.overloaded(TEN_SECONDS);
              consumer.busyShare = 0.89;
              consumer.inHandlers = consumer.maxHandlers - 1;
            }),
        situation(
            "all handlers are busy because the process paused",
            consumer -> {
              consumer.overloaded(FOUR_SECONDS);
              consumer.processPause = THREE_SECONDS;
            }),
        situation(
            "handlers take 250 ms",
            consumer -> {
              consumer.overloaded(THREE_SECONDS);
              consumer.handling = timing(60, 250);
            },
            "handler-slow"),
        situation(
            "handlers take 400 ms, as before",
            consumer -> {
              consumer.overloaded(THREE_SECONDS);
              consumer.handling = timing(60, 400);
              consumer.earlierHandling = timing(10_000, 400);
            },
            "handlers-busy"),
        situation(
            "none of the usual long jobs has ended in the last seconds",
            consumer -> {
              consumer.overloaded(THREE_SECONDS);
              consumer.handling = Timing.NONE;
              consumer.earlierHandling = timing(100, 20_000);
              consumer.messages = 0;
              consumer.settled = THREE_SECONDS;
            },
            "handlers-busy"),
        situation(
            "handlers have just become slow",
            consumer -> {
              consumer.overloaded(TWO_SECONDS);
              consumer.earlierHandling = timing(10_000, 10);
              consumer.handling = timing(400, 10);
              consumer.latestHandling = timing(20, 60);
            },
            "handler-slow"),
        situation(
            "handlers were slow a moment ago",
            consumer -> {
              consumer.overloaded(TWO_SECONDS);
              consumer.earlierHandling = timing(10_000, 10);
              consumer.handling = timing(400, 60);
              consumer.latestHandling = timing(200, 10);
            },
            "handlers-busy"),
        situation(
            "handlers are slow, but no message waits",
            consumer -> {
              consumer.handling = timing(30, 900);
              consumer.busyShare = 0.85;
              consumer.inHandlers = 14;
            }),
        situation(
            "handlers take three times as long as before",
            consumer -> {
              consumer.overloaded(THREE_SECONDS);
              consumer.handling = timing(60, 30);
            },
            "handler-slow"),
        situation(
            "handlers take less than three times as long as before",
            consumer -> {
              consumer.overloaded(THREE_SECONDS);
              consumer.handling = timing(60, 29);
            },
            "handlers-busy"),
        situation(
            "handlers are slower, but only 49 earlier messages are known",
            consumer -> {
              consumer.overloaded(THREE_SECONDS);
              consumer.earlierHandling = timing(49, 1);
              consumer.handling = timing(60, 30);
            },
            "handlers-busy"),
        situation(
            "all handlers are blocked",
            consumer -> {
              consumer.overloaded(THREE_SECONDS);
              consumer.handling = Timing.NONE;
              consumer.messages = 0;
              consumer.settled = THREE_SECONDS;
            },
            "handler-slow"),
        situation(
            "one handler is blocked",
            consumer -> consumer.overdue = overdue(1, "", "worker-3"),
            "handler-slow"),
        situation(
            "one message is never acknowledged",
            consumer -> consumer.overdue = overdue(1, "k", ""),
            "not-acknowledged"),
        situation(
            "one message of each batch is never acknowledged",
            consumer -> {
              consumer.overdue = overdue(3, "", "");
              consumer.partlyAcked = 3;
            },
            "batches-partly-acknowledged",
            "not-acknowledged"),
        situation(
            "two messages of many batches are never acknowledged",
            consumer -> {
              consumer.overdue = overdue(2, "", "");
              consumer.partlyAcked = 30;
            },
            "not-acknowledged"),
        situation("many batches are partly acknowledged", consumer -> consumer.partlyAcked = 30),
        situation(
            "a pull consumer waits at its limit of unacknowledged messages",
            consumer -> {
              consumer.pulls = true;
              consumer.inHandlers = consumer.maxHandlers;
              consumer.pollLimited = true;
              consumer.settled = TWO_SECONDS;
            },
            "unacknowledged-limit"),
        situation(
            "a pull consumer is busy with one message while others wait",
            consumer -> {
              consumer.idle(FOUR_SECONDS);
              consumer.pulls = true;
              consumer.inHandlers = 1;
              consumer.waiting = 5;
            },
            "handler-slow"),
        situation(
            "a pull consumer is at its limit, but nobody polls",
            consumer -> {
              consumer.pulls = true;
              consumer.inHandlers = consumer.maxHandlers;
              consumer.settled = TEN_SECONDS;
            }),
        situation(
            "a pull consumer is at its limit, and acknowledges messages",
            consumer -> {
              consumer.pulls = true;
              consumer.inHandlers = consumer.maxHandlers;
              consumer.pollLimited = true;
              consumer.settled = millis(1_900);
            }),
        situation(
            "the broker waits for acknowledgements",
            consumer -> {
              consumer.idle(THREE_SECONDS);
              consumer.view =
                  view()
                      .withBacklog(500, 40)
                      .withUnackedLimit(50)
                      .withConsumers(List.of(thisConsumer(900, 40, true)));
            },
            "unacknowledged-limit"),
        situation(
            "most messages are redelivered",
            ConsumerRulesTest::setManyRedeliveries,
            "many-redeliveries"),
        situation(
            "nearly half of the messages are redelivered",
            consumer -> {
              consumer.messages = 100;
              consumer.redelivered = 49;
            }),
        situation(
            "only nine messages are redelivered",
            consumer -> {
              consumer.messages = 9;
              consumer.redelivered = 9;
            }),
        situation(
            "messages are redelivered after the connection was lost",
            consumer -> {
              setManyRedeliveries(consumer);
              consumer.opened = FOUR_SECONDS;
            }),
        situation(
            "a feature does not work",
            consumer -> consumer.note("the prefetch is fixed"),
            "restricted"),
        situation(
            "failed messages cannot be moved to the retry queue",
            consumer -> {
              consumer.notRepublished = 1;
              consumer.republishing = 1;
            },
            "failed-messages-stuck"),
        situation(
            "a failed message was moved at the second try",
            consumer -> consumer.notRepublished = 1),
        situation(
            "handlers are busy while waiting messages are requeued",
            consumer -> {
              consumer.overloaded(millis(200));
              consumer.handling = ConsumerSnapshotBuilder.timing(20, 400);
              consumer.busyShare = 0.99;
            },
            "handler-slow"),
        situation(
            "handlers are always busy, but no message waits",
            consumer -> {
              consumer.busyShare = 1;
            }),
        situation(
            "handlers are 90 % busy, and many messages wait at the broker",
            consumer -> {
              consumer.busyShare = 0.9;
              consumer.view = view().withBacklog(32, 16);
            },
            "handlers-busy"),
        situation(
            "handlers are 97 % busy, and few messages wait at the broker",
            consumer -> {
              consumer.busyShare = 0.97;
              consumer.view = view().withBacklog(31, 16);
            }),
        situation(
            "handlers have been busy for less than two seconds",
            consumer -> {
              consumer.overloaded(millis(1_900));
              consumer.busyShare = 1;
              consumer.length = millis(1_999);
            }),
        situation(
            "handlers seem busy because the process paused",
            consumer -> {
              consumer.overloaded(millis(200));
              consumer.busyShare = 1;
              consumer.processPause = TWO_SECONDS;
            }),
        situation(
            "waiting messages reach the memory limit",
            consumer -> {
              consumer.overloaded(THREE_SECONDS);
              consumer.bufferedBytes = consumer.maxBytes * 8 / 10 + 1;
            },
            "memory-limit",
            "handlers-busy"),
        situation(
            "waiting messages reach the memory limit for a moment",
            consumer -> {
              consumer.overloaded(millis(1_900));
              consumer.bufferedBytes = consumer.maxBytes;
            }),
        situation(
            "the prefetch is used up, but no message has arrived",
            consumer -> {
              consumer.idle(TWO_SECONDS);
              consumer.unusedPrefetch = -99;
            },
            "prefetch-used-up"),
        situation(
            "the prefetch is used up for a moment",
            consumer -> {
              consumer.idle(millis(1_900));
              consumer.unusedPrefetch = 0;
            }),
        situation(
            "the prefetch is used up, and all handlers are busy",
            consumer -> {
              consumer.idle(FOUR_SECONDS);
              consumer.unusedPrefetch = 0;
              consumer.inHandlers = consumer.maxHandlers;
            }),
        situation(
            "the prefetch is used up, and no message waits at the broker",
            consumer -> {
              consumer.idle(FOUR_SECONDS);
              consumer.unusedPrefetch = 0;
              consumer.view = view().withBacklog(0, 0);
            }),
        situation(
            "the broker reports that the prefetch is used up",
            consumer -> {
              consumer.idle(FOUR_SECONDS);
              consumer.view =
                  view().withBacklog(9, 0).withConsumers(List.of(thisConsumer(0, 0, false)));
            },
            "prefetch-used-up"),
        situation(
            "the broker does not deliver",
            consumer -> {
              consumer.idle(TWO_SECONDS);
              consumer.view =
                  view().withBacklog(9, 0).withConsumers(List.of(thisConsumer(60, 0, false)));
            },
            "broker-not-delivering"),
        situation(
            "another consumer is the active one",
            consumer -> {
              consumer.idle(FOUR_SECONDS);
              consumer.view =
                  view()
                      .withSpread(BrokerStatistics.Spread.ONE)
                      .withBacklog(9, 0)
                      .withConsumers(List.of(thisConsumer(60, 0, false), otherConsumer(0)));
            }),
        situation(
            "another consumer is the active one, and has all messages",
            consumer -> {
              consumer.idle(FOUR_SECONDS);
              consumer.view =
                  view()
                      .withSpread(BrokerStatistics.Spread.ONE)
                      .withBacklog(800, 800)
                      .withConsumers(List.of(thisConsumer(60, 0, false), otherConsumer(800)));
            }),
        situation(
            "a new consumer is not yet in the list of the broker",
            consumer -> {
              consumer.idle(FOUR_SECONDS);
              consumer.view =
                  view()
                      .withSpread(BrokerStatistics.Spread.ONE)
                      .withBacklog(9, 0)
                      .withConsumers(List.of(otherConsumer(9)));
            }),
        situation(
            "the only consumer receives nothing",
            consumer -> {
              consumer.idle(FOUR_SECONDS);
              consumer.view =
                  view()
                      .withSpread(BrokerStatistics.Spread.ONE)
                      .withBacklog(9, 0)
                      .withConsumers(List.of(thisConsumer(60, 0, false)));
            },
            "broker-not-delivering"),
        situation(
            "the broker does not deliver for a moment",
            consumer -> {
              consumer.idle(millis(1_900));
              consumer.view =
                  view().withBacklog(9, 0).withConsumers(List.of(thisConsumer(60, 0, false)));
            }),
        situation(
            "the broker does not deliver while handlers are busy",
            consumer -> {
              consumer.idle(FOUR_SECONDS);
              consumer.inHandlers = 1;
              consumer.view = view().withBacklog(9, 1);
            }),
        situation(
            "the broker reports that it throttles delivery",
            consumer -> consumer.view = view().withBacklog(900, 0).withThrottled(1, 0),
            "delivery-throttled"),
        situation(
            "messages arrive as if the broker throttled delivery",
            consumer -> consumer.throttle = new Throttle(Throttle.Level.LIKELY, "gaps of 960 ms"),
            "delivery-throttled"),
        situation(
            "delivery is throttled, but handlers are slower",
            consumer -> {
              consumer.overloaded(THREE_SECONDS);
              consumer.throttle = new Throttle(Throttle.Level.LIKELY, "gaps of 960 ms");
            },
            "handlers-busy"),
        situation(
            "keys wait for acknowledgements of another consumer",
            consumer -> {
              consumer.idle(TWO_SECONDS);
              consumer.view = view().withBacklog(300, 200).withDraining(10, 100, "c1");
            },
            "keys-draining"),
        situation(
            "no key waits for another consumer",
            consumer -> consumer.view = view().withBacklog(300, 200).withDraining(0, 0, "")),
        situation(
            "another consumer has prefetched all messages",
            consumer -> {
              consumer.idle(TWO_SECONDS);
              consumer.view =
                  view()
                      .withBacklog(800, 800)
                      .withConsumers(List.of(thisConsumer(60, 0, false), otherConsumer(800)));
            },
            "other-consumer-has-messages"),
        situation(
            "another consumer has 31 messages",
            consumer -> {
              consumer.idle(TWO_SECONDS);
              consumer.view =
                  view()
                      .withBacklog(31, 31)
                      .withConsumers(List.of(thisConsumer(60, 0, false), otherConsumer(31)));
            }),
        situation(
            "two consumers share a queue that is handled in order",
            consumer -> {
              consumer.ordering = Ordering.TOTAL;
              consumer.view =
                  view()
                      .withSpread(Spread.BY_KEY)
                      .withConsumers(List.of(thisConsumer(60, 0, false), otherConsumer(0)));
            },
            "order-not-kept"),
        situation(
            "two consumers share the keys of a topic",
            consumer -> {
              consumer.ordering = Ordering.BY_KEY;
              consumer.view =
                  view()
                      .withSpread(Spread.BY_KEY)
                      .withConsumers(List.of(thisConsumer(60, 0, false), otherConsumer(0)));
            }),
        situation(
            "80 % of the rate limit is reached",
            consumer ->
                consumer.peaks = new Peaks("messages", 800, 300, 1_000, Duration.ofSeconds(1)),
            "rate-limit-near"),
        situation(
            "less than 80 % of the rate limit is reached",
            consumer ->
                consumer.peaks = new Peaks("messages", 799, 300, 1_000, Duration.ofSeconds(1))),
        situation(
            "the connection is lost",
            consumer -> {
              consumer.state = ConsumerStatus.State.RECOVERING;
              consumer.prefetch = 0;
              consumer.unusedPrefetch = 0;
              consumer.arrived = TEN_SECONDS;
            },
            "not-connected"),
        situation(
            "three attempts failed and none succeeded",
            consumer ->
                consumer.failing = new Failing(3, FOUR_SECONDS, Failing.Source.HANDLER, "X", ""),
            "handlers-failing"),
        situation(
            "two attempts failed",
            consumer ->
                consumer.failing = new Failing(2, FOUR_SECONDS, Failing.Source.HANDLER, "X", "")),
        situation(
            "the executor starts no handler",
            consumer -> consumer.notStarted = new NotStarted(FOUR_SECONDS, ""),
            "handlers-not-started"),
        situation(
            "messages wait although handlers are free",
            consumer -> {
              consumer.idle(FOUR_SECONDS);
              consumer.waiting = 5;
            },
            "stalled-for-unknown-reason"),
        situation(
            "messages wait at the broker for 4 s, and one handler is busy",
            consumer -> {
              consumer.idle(FOUR_SECONDS);
              consumer.inHandlers = 1;
              consumer.view = view().withBacklog(9, 1);
            }),
        situation(
            "messages wait at the broker for 10 s, and one handler is busy",
            consumer -> {
              consumer.idle(TEN_SECONDS);
              consumer.inHandlers = 1;
              consumer.view = view().withBacklog(9, 1);
            },
            "stalled-for-unknown-reason"),
        situation(
            "failed messages wait for the next try to move them",
            consumer -> {
              consumer.idle(TEN_SECONDS);
              consumer.republishing = 5;
            },
            "failed-messages-stuck"),
        situation(
            "messages wait behind a failed one",
            consumer -> {
              consumer.idle(FOUR_SECONDS);
              consumer.waiting = 5;
              consumer.waitingInEngine = 5;
              consumer.delayed = 1;
            },
            "waiting-for-retry"),
        situation(
            "the consumer is paused",
            consumer -> {
              consumer.idle(TEN_SECONDS);
              consumer.state = ConsumerStatus.State.PAUSED;
              consumer.waiting = 64;
              consumer.unusedPrefetch = 0;
              consumer.queueEmpty = TEN_SECONDS;
            }),
        situation(
            "the consumer is closing",
            consumer -> {
              consumer.overloaded(TEN_SECONDS);
              consumer.state = ConsumerStatus.State.DRAINING;
            }));
  }

  @ParameterizedTest(name = "{0}")
  @MethodSource("situations")
  void findings_matchTheSituation(
      String situation, Consumer<ConsumerSnapshotBuilder> change, List<String> names) {
    ConsumerSnapshotBuilder builder = new ConsumerSnapshotBuilder();
    change.accept(builder);

    Explanation explain = builder.explain();

    assertThat(explain.findings()).as(explain.text()).extracting(Finding::code).isEqualTo(names);
    for (Finding each : explain.findings()) {
      assertThat(each.what()).isNotBlank();
      assertThat(each.evidence()).isNotEmpty().noneMatch(String::isBlank);
      assertThat(each.remedy()).isNotBlank();
      assertThat(explain.text()).contains(each.what(), each.remedy());
      assertThat(explain.text()).contains(each.what());
    }
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5})
  void healthyConsumer_hasNoFindings(long seed) {
    SplittableRandom random = new SplittableRandom(seed);

    for (int i = 0; i < 20_000; i++) {
      ConsumerSnapshot snapshot = ConsumerSnapshotBuilder.healthy(random).snapshot();

      assertThat(ConsumerRules.find(snapshot))
          .as("seed %d, round %d: %s", seed, i, snapshot)
          .isEmpty();
    }
  }
}
