package io.floatvalve.internal.health;

import static io.floatvalve.internal.health.ConsumerSnapshotBuilder.millis;
import static io.floatvalve.internal.health.ConsumerSnapshotBuilder.timing;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.internal.health.BrokerStatistics.Member;
import io.floatvalve.internal.health.BrokerStatistics.Spread;
import io.floatvalve.internal.health.DeliveryFinding.ManyRedeliveries.Cause;
import io.floatvalve.internal.spi.Ordering;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Checks the exact thresholds at which {@code explain} reports a problem. */
final class ConsumerRulesThresholdsTest {
  private static final Duration TWO_SECONDS = Duration.ofSeconds(2);
  private static final Duration THREE_SECONDS = Duration.ofSeconds(3);
  private static final Duration TEN_SECONDS = Duration.ofSeconds(10);

  private static ConsumerSnapshotBuilder builder(Consumer<ConsumerSnapshotBuilder> change) {
    ConsumerSnapshotBuilder builder = new ConsumerSnapshotBuilder();
    change.accept(builder);
    return builder;
  }

  private static List<String> names(Consumer<ConsumerSnapshotBuilder> change) {
    return builder(change).explain().findings().stream().map(Finding::code).toList();
  }

  private static <F extends Finding> F first(
      Class<F> type, Consumer<ConsumerSnapshotBuilder> change) {
    return builder(change).explain().findings().stream()
        .filter(type::isInstance)
        .map(type::cast)
        .findFirst()
        .orElseThrow();
  }

  private static BrokerStatistics view() {
    return BrokerStatistics.from("admin", millis(100));
  }

  private static Member otherConsumer(String name, long unacked) {
    return new Member(name, false, OptionalLong.of(0), OptionalLong.of(unacked), false);
  }

  private static void setManyRedeliveries(
      ConsumerSnapshotBuilder consumer, long retried, long rejected, long duplicates) {
    consumer.messages = 100;
    consumer.redelivered = 80;
    consumer.retried = retried;
    consumer.rejected = rejected;
    consumer.duplicates = duplicates;
  }

  @ParameterizedTest
  @CsvSource({
    "10, 10, 0, true",
    "9, 9, 0, false",
    "100, 50, 0, true",
    "100, 49, 0, false",
    "20, 0, 30, true",
    "100, 0, 100, true",
    "100, 0, 49, false",
  })
  void frequentRedeliveries_areReported(
      long messages, long redelivered, long retried, boolean manyRedeliveries) {
    assertThat(
            names(
                consumer -> {
                  consumer.messages = messages;
                  consumer.redelivered = redelivered;
                  consumer.retried = retried;
                }))
        .isEqualTo(manyRedeliveries ? List.of("many-redeliveries") : List.of());
  }

  @Test
  void retries_countAsRedeliveries() {
    DeliveryFinding.ManyRedeliveries manyRedeliveries =
        first(
            DeliveryFinding.ManyRedeliveries.class,
            consumer -> {
              consumer.messages = 20;
              consumer.retried = 30;
            });

    assertThat(manyRedeliveries.repeated()).isEqualTo(30);
    assertThat(manyRedeliveries.all()).isEqualTo(50);
  }

  @ParameterizedTest
  @CsvSource({
    "0, 0, 0, 0, UNKNOWN",
    "20, 0, 0, 0, ATTEMPTS",
    "19, 0, 0, 0, UNKNOWN",
    "0, 20, 0, 0, ATTEMPTS",
    "10, 10, 0, 0, ATTEMPTS",
    "0, 0, 40, 1000, UNKNOWN",
    "0, 0, 41, 1000, ACK_TIMEOUT",
    "0, 0, 41, 0, UNKNOWN",
    "0, 0, 0, 30, ACK_TIMEOUT",
    "0, 0, 0, 31, UNKNOWN",
  })
  void redeliveries_areReportedWithTheirMainCause(
      long retried, long rejected, long duplicates, long timeoutMillis, Cause cause) {
    DeliveryFinding.ManyRedeliveries manyRedeliveries =
        first(
            DeliveryFinding.ManyRedeliveries.class,
            consumer -> {
              setManyRedeliveries(consumer, retried, rejected, duplicates);
              consumer.ackTimeout = Duration.ofMillis(timeoutMillis);
            });

    assertThat(manyRedeliveries.cause()).isEqualTo(cause);
    assertThat(manyRedeliveries.certainty())
        .isEqualTo(cause == Cause.UNKNOWN ? Certainty.LIKELY : Certainty.CERTAIN);
  }

  @Test
  void certaintyOfAMissingAck_dependsOnOtherMessages() {
    var overdue = new ConsumerSnapshot.Overdue(1, THREE_SECONDS, "m", "k", THREE_SECONDS, "");

    assertThat(
            first(HandlerFinding.NotAcknowledged.class, consumer -> consumer.overdue = overdue)
                .certainty())
        .isEqualTo(Certainty.LIKELY);
    assertThat(
            first(
                    HandlerFinding.NotAcknowledged.class,
                    consumer -> {
                      consumer.overdue = overdue;
                      consumer.messages = 0;
                    })
                .certainty())
        .isEqualTo(Certainty.POSSIBLE);
  }

  @Test
  void consumerWithoutOverdueMessages_hasNoFindings() {
    assertThat(
            names(
                consumer ->
                    consumer.overdue =
                        new ConsumerSnapshot.Overdue(
                            0, THREE_SECONDS, "m", "", THREE_SECONDS, "worker")))
        .isEmpty();
    assertThat(
            names(
                consumer ->
                    consumer.overdue =
                        new ConsumerSnapshot.Overdue(0, THREE_SECONDS, "m", "", THREE_SECONDS, "")))
        .isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"800, 0, true", "799, 0, false", "0, 800, true", "0, 799, false"})
  void memoryLimit_isReported_if80PercentAreUsed(long waiting, long unsettled, boolean reported) {
    List<String> names =
        names(
            consumer -> {
              consumer.overloaded(THREE_SECONDS);
              consumer.maxBytes = 1_000;
              consumer.bufferedBytes = waiting;
              consumer.unsettledBytes = unsettled;
            });

    assertThat(names.contains("memory-limit")).isEqualTo(reported);
  }

  @Test
  void slowHandler_isReportedWithTheEarlierHandlerTime() {
    assertThat(
            first(
                HandlerFinding.HandlerSlow.class,
                consumer -> {
                  consumer.overloaded(THREE_SECONDS);
                  consumer.handling = timing(60, 30);
                }))
        .satisfies(slow -> assertThat(slow.before()).isEqualTo(millis(10)))
        .satisfies(slow -> assertThat(slow.message()).isEmpty());
    assertThat(
            first(
                HandlerFinding.HandlerSlow.class,
                consumer -> {
                  consumer.overloaded(THREE_SECONDS);
                  consumer.earlierHandling = timing(10_000, 250);
                  consumer.handling = timing(60, 250);
                }))
        .satisfies(slow -> assertThat(slow.before()).isZero());
    assertThat(
            first(
                HandlerFinding.HandlerSlow.class,
                consumer ->
                    consumer.overdue =
                        new ConsumerSnapshot.Overdue(
                            1, THREE_SECONDS, "m 7", "", THREE_SECONDS, "worker")))
        .satisfies(slow -> assertThat(slow.message()).isEqualTo("m 7"));
  }

  @ParameterizedTest
  @CsvSource({"50, 1, 5, true", "49, 1, 5, false", "50, 1, 4.9, false", "50, 2, 5.9, false"})
  void slowHandler_isReported_ifItTakesThreeTimesTheUsualTime(
      long count, double earlierHandling, double now, boolean slower) {
    assertThat(
            names(
                consumer -> {
                  consumer.overloaded(THREE_SECONDS);
                  consumer.earlierHandling = timing(count, earlierHandling);
                  consumer.handling = timing(60, now);
                }))
        .containsExactly(slower ? "handler-slow" : "handlers-busy");
  }

  @ParameterizedTest
  @CsvSource({
    "4, 0.9, 8, 0, true",
    "4, 0.89, 16, 0, true",
    "4, 0.89, 15, 10, true",
    "4, 0.89, 15, 9, false",
    "0, 0.99, 16, 10, false",
  })
  void slowHandler_isReportedOnlyIfMessagesWait(
      int waiting, double busy, int inHandlers, int waitingInEngine, boolean overloaded) {
    List<String> names =
        names(
            consumer -> {
              consumer.overloaded(THREE_SECONDS);
              consumer.waiting = waiting;
              consumer.busyShare = busy;
              consumer.inHandlers = inHandlers;
              consumer.waitingInEngine = waitingInEngine;
              consumer.handling = timing(60, 300);
            });

    assertThat(names).isEqualTo(overloaded ? List.of("handler-slow") : List.of());
  }

  @ParameterizedTest
  @CsvSource({"0.98, 999, true", "0.98, 1000, false", "0.979, 999, false"})
  void slowHandler_isReportedIfHandlersAreAlwaysBusy(
      double busy, double pauseMillis, boolean overloaded) {
    List<String> names =
        names(
            consumer -> {
              consumer.overloaded(Duration.ZERO);
              consumer.busyShare = busy;
              consumer.processPause = millis(pauseMillis);
              consumer.handling = timing(60, 300);
            });

    assertThat(names).isEqualTo(overloaded ? List.of("handler-slow") : List.of());
  }

  @Test
  void undeliveredMessages_areReported_ifThereIsNoOtherConsumer() {
    Member own = new Member("c1", true, OptionalLong.of(9), OptionalLong.of(0), false);

    assertThat(
            names(
                consumer -> {
                  consumer.idle(TEN_SECONDS);
                  consumer.view =
                      view().withSpread(Spread.ONE).withBacklog(5, 0).withConsumers(List.of(own));
                }))
        .containsExactly("broker-not-delivering");
  }

  @Test
  void handlersThatAreBusy90PercentOfTheTime_areReported() {
    HandlerFinding.HandlersBusy busy =
        first(
            HandlerFinding.HandlersBusy.class,
            consumer -> {
              consumer.overloaded(THREE_SECONDS);
              consumer.busyShare = 0.9;
            });

    assertThat(busy.perSecond()).isEqualTo(400);
  }

  @Test
  void blockedPullConsumer_isReported_withTheNumberOfMessagesToAck() {
    DeliveryFinding.UnacknowledgedLimit blocked =
        first(
            DeliveryFinding.UnacknowledgedLimit.class,
            consumer -> {
              consumer.pulls = true;
              consumer.refusesPolls = true;
              consumer.inHandlers = 20;
              consumer.settled = TWO_SECONDS;
            });

    assertThat(blocked.more()).isEqualTo(5);
    assertThat(blocked.unacked()).isEqualTo(20);
  }

  @Test
  void unackedMessages_areCounted_ifTheBrokerDoesNotReportThem() {
    DeliveryFinding.UnacknowledgedLimit blocked =
        first(
            DeliveryFinding.UnacknowledgedLimit.class,
            consumer -> {
              consumer.inHandlers = 2;
              consumer.waitingInEngine = 3;
              consumer.copying = 4;
              consumer.view =
                  view()
                      .withConsumers(
                          List.of(
                              new Member(
                                  "c1", true, OptionalLong.of(9), OptionalLong.empty(), true)));
            });

    assertThat(blocked.unacked()).isEqualTo(9);
  }

  @ParameterizedTest
  @CsvSource({
    "64, 0, 0, 0, true",
    "0, 0, 0, 0, false",
    "64, 1, 0, 0, false",
    "64, 0, 8, 8, false",
    "64, 0, 8, 7, true",
  })
  void usedUpPrefetch_isReportedOnlyIfAHandlerIsFree(
      int window, int unusedPrefetch, int inHandlers, int copying, boolean starved) {
    assertThat(
            names(
                consumer -> {
                  consumer.idle(TWO_SECONDS);
                  consumer.prefetch = window;
                  consumer.unusedPrefetch = unusedPrefetch;
                  consumer.inHandlers = inHandlers;
                  consumer.copying = copying;
                }))
        .isEqualTo(starved ? List.of("prefetch-used-up") : List.of());
  }

  @Test
  void usedUpPrefetch_isReportedAsCertain_ifTheBrokerConfirmsIt() {
    assertThat(
            first(
                    DeliveryFinding.PrefetchUsedUp.class,
                    consumer -> {
                      consumer.idle(TWO_SECONDS);
                      consumer.unusedPrefetch = 0;
                    })
                .certainty())
        .isEqualTo(Certainty.LIKELY);
    Member own = new Member("c1", true, OptionalLong.of(-3), OptionalLong.of(0), false);
    DeliveryFinding.PrefetchUsedUp usedUp =
        first(
            DeliveryFinding.PrefetchUsedUp.class,
            consumer -> {
              consumer.idle(TWO_SECONDS);
              consumer.view = view().withBacklog(5, 0).withConsumers(List.of(own));
            });
    assertThat(usedUp.certainty()).isEqualTo(Certainty.CERTAIN);
    assertThat(usedUp.unusedPrefetch()).isEqualTo(-3);
  }

  @Test
  void usedUpPrefetch_isReportedInsteadOfOtherCauses() {
    assertThat(
            names(
                consumer -> {
                  consumer.idle(TWO_SECONDS);
                  consumer.unusedPrefetch = 0;
                  consumer.view = view().withBacklog(800, 0);
                }))
        .containsExactly("prefetch-used-up");
  }

  @Test
  void messagesOfABusyKey_areReportedAsCertain_afterASecond() {
    for (Duration since : List.of(millis(999), Duration.ofSeconds(1))) {
      DeliveryFinding.KeysDraining draining =
          first(
              DeliveryFinding.KeysDraining.class,
              consumer -> {
                consumer.idle(since);
                consumer.view = view().withBacklog(300, 200).withDraining(2, 200, "c9");
              });
      assertThat(draining.certainty())
          .isEqualTo(since.toMillis() < 1_000 ? Certainty.LIKELY : Certainty.CERTAIN);
    }
  }

  @Test
  void otherConsumerWithTheMostMessages_isReported() {
    DeliveryFinding.OtherConsumerHasMessages starved =
        first(
            DeliveryFinding.OtherConsumerHasMessages.class,
            consumer -> {
              consumer.idle(TWO_SECONDS);
              consumer.view =
                  view()
                      .withBacklog(432, 432)
                      .withConsumers(
                          List.of(
                              otherConsumer("few", 32),
                              otherConsumer("most", 200),
                              otherConsumer("same", 200)));
            });
    assertThat(starved.holder()).isEqualTo("most");
    assertThat(
            names(
                consumer -> {
                  consumer.idle(TWO_SECONDS);
                  consumer.view =
                      view().withBacklog(32, 32).withConsumers(List.of(otherConsumer("few", 32)));
                }))
        .containsExactly("other-consumer-has-messages");
  }

  @Test
  void missingKeys_areReported_ifHalfOfTheMessagesHaveNone() {
    assertThat(
            builder(
                    consumer -> {
                      consumer.ordering = Ordering.BY_KEY;
                      consumer.messages = 20;
                      consumer.withoutKey = 10;
                    })
                .explain()
                .text())
        .contains("by key");
    assertThat(
            builder(
                    consumer -> {
                      consumer.ordering = Ordering.TOTAL;
                      consumer.view =
                          view()
                              .withSpread(Spread.SHARED)
                              .withConsumers(List.of(otherConsumer("a", 0), otherConsumer("b", 0)));
                    })
                .explain()
                .text())
        .contains("in total");
  }

  @Test
  void undeliveredBacklog_isReportedAsStalled() {
    ConsumerSnapshotBuilder builder = new ConsumerSnapshotBuilder().idle(TEN_SECONDS);
    builder.view = view().withBacklog(5, 0);

    assertThat(builder.explain().state()).isEqualTo(Explanation.State.STALLED);
  }

  @Test
  void explanation_containsAllKnownValues() {
    String text =
        builder(
                consumer -> {
                  consumer.processPause = millis(500);
                  consumer.lastLoss = "reset by peer";
                  consumer.partlyAcked = 3;
                  consumer.waitingInEngine = 1;
                  consumer.view =
                      view()
                          .withBacklog(12, 3)
                          .withAlarm("memory")
                          .withConsumers(
                              List.of(
                                  new Member(
                                      "c1", true, OptionalLong.of(9), OptionalLong.of(1), true)));
                })
            .explain()
            .text();

    assertThat(text)
        .contains("400 per second", "4 of 16 are busy")
        .contains("process paused  for 500 ms")
        .contains("last error      reset by peer")
        .contains("9 more to this consumer", "too many messages are unacknowledged")
        .contains("5 messages, partly acknowledged batches: 3")
        .contains("alarm           memory");
  }

  @Test
  void explanation_omitsUnknownValues() {
    String text =
        builder(consumer -> consumer.view = view().withBacklog(0, 0).withStoredBytes(10))
            .explain()
            .text();

    assertThat(text)
        .contains("stored          10 B")
        .doesNotContain(
            "process paused", "last error", "partly", "alarm", "draining", "rate limit");
    assertThat(builder(consumer -> consumer.partlyAcked = 3).explain().text())
        .contains("4 messages, partly acknowledged batches: 3");
    assertThat(builder(consumer -> consumer.partlyAcked = 0).explain().text())
        .doesNotContain("partly");
    assertThat(builder(consumer -> consumer.pulls = true).explain().text())
        .contains("4 of 16 allowed")
        .doesNotContain("are busy");
    assertThat(builder(consumer -> consumer.length = Duration.ZERO).explain().text())
        .contains("0.0 per second");
    assertThat(
            builder(
                    consumer -> {
                      consumer.idle(TEN_SECONDS);
                      consumer.unusedPrefetch = 0;
                    })
                .explain()
                .text())
        .doesNotContain("distinguish");
  }
}
