package io.floatvalve.internal.health.rules;

import static io.floatvalve.internal.health.rules.ConsumerSnapshotBuilder.millis;
import static io.floatvalve.internal.health.rules.ConsumerSnapshotBuilder.timing;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.internal.health.BrokerStatistics.Member;
import io.floatvalve.internal.health.BrokerStatistics.Spread;
import io.floatvalve.internal.health.ConsumerSnapshot;
import io.floatvalve.internal.health.Finding;
import io.floatvalve.internal.health.FlowState;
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

  private static Finding first(String code, Consumer<ConsumerSnapshotBuilder> change) {
    return builder(change).explain().findings().stream()
        .filter(each -> each.code().equals(code))
        .findFirst()
        .orElseThrow();
  }

  private static BrokerStatisticsBuilder view() {
    return new BrokerStatisticsBuilder("admin", millis(100));
  }

  private static Member otherConsumer(String name, long unacked) {
    return new Member(name, false, OptionalLong.of(0), OptionalLong.of(unacked), false);
  }

  private static void setManyRedeliveries(
      ConsumerSnapshotBuilder consumer, long retried, long rejected) {
    consumer.messages = 100;
    consumer.redelivered = 80;
    consumer.retried = retried;
    consumer.rejected = rejected;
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
    Finding manyRedeliveries =
        first(
            "many-redeliveries",
            consumer -> {
              consumer.messages = 20;
              consumer.retried = 30;
            });

    assertThat(manyRedeliveries.what()).startsWith("30 of the last 50 ");
  }

  @ParameterizedTest
  @CsvSource({
    "0, 0, unknown reason",
    "20, 0, handlers fail",
    "19, 0, unknown reason",
    "0, 20, handlers fail",
    "10, 10, handlers fail",
  })
  void redeliveries_areReportedWithTheirMainCause(long retried, long rejected, String cause) {
    Finding manyRedeliveries =
        first(
            "many-redeliveries",
            consumer -> {
              setManyRedeliveries(consumer, retried, rejected);
            });

    assertThat(manyRedeliveries.what()).contains(cause);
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
                "handler-slow",
                consumer -> {
                  consumer.overloaded(THREE_SECONDS);
                  consumer.handling = timing(60, 30);
                }))
        .satisfies(slow -> assertThat(slow.what()).contains("was 10 ms before"))
        .satisfies(slow -> assertThat(slow.what()).startsWith("handlers are slow"));
    assertThat(
            first(
                "handlers-busy",
                consumer -> {
                  consumer.overloaded(THREE_SECONDS);
                  consumer.earlierHandling = timing(10_000, 250);
                  consumer.handling = timing(60, 250);
                }))
        .satisfies(slow -> assertThat(slow.what()).doesNotContain("before"));
    assertThat(
            first(
                "handler-slow",
                consumer ->
                    consumer.overdue =
                        new ConsumerSnapshot.Overdue(
                            1, THREE_SECONDS, "m 7", "", THREE_SECONDS, "worker")))
        .satisfies(slow -> assertThat(slow.what()).startsWith("m 7 has been"));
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
  void undeliveredMessages_areNotReported_ifTheyMayBeDelayed() {
    assertThat(
            names(
                consumer -> {
                  consumer.idle(Duration.ofMinutes(1));
                  consumer.view = view().withBacklog(5, 0).withDelayedMessages();
                }))
        .isEmpty();
  }

  @Test
  void handlersThatAreBusy90PercentOfTheTime_areReported() {
    Finding busy =
        first(
            "handlers-busy",
            consumer -> {
              consumer.overloaded(THREE_SECONDS);
              consumer.busyShare = 0.9;
            });

    assertThat(busy.what()).contains("at 400 messages per second");
  }

  @Test
  void blockedPullConsumer_isReported_withTheNumberOfMessagesToAck() {
    Finding blocked =
        first(
            "unacknowledged-limit",
            consumer -> {
              consumer.pulls = true;
              consumer.pollLimited = true;
              consumer.inHandlers = 20;
              consumer.settled = TWO_SECONDS;
            });

    assertThat(blocked.remedy()).contains("at least 5 messages");
    assertThat(blocked.what()).contains("because 20 are");
  }

  @Test
  void unackedMessages_areCounted_ifTheBrokerDoesNotReportThem() {
    Finding blocked =
        first(
            "unacknowledged-limit",
            consumer -> {
              consumer.inHandlers = 2;
              consumer.waitingInEngine = 3;
              consumer.republishing = 4;
              consumer.view =
                  view()
                      .withConsumers(
                          List.of(
                              new Member(
                                  "c1", true, OptionalLong.of(9), OptionalLong.empty(), true)));
            });

    assertThat(blocked.what()).contains("because 9 are");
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
      int window, int unusedPrefetch, int inHandlers, int republishing, boolean starved) {
    assertThat(
            names(
                consumer -> {
                  consumer.idle(TWO_SECONDS);
                  consumer.prefetch = window;
                  consumer.unusedPrefetch = unusedPrefetch;
                  consumer.inHandlers = inHandlers;
                  consumer.republishing = republishing;
                }))
        .isEqualTo(starved ? List.of("prefetch-used-up") : List.of());
  }

  @Test
  void usedUpPrefetch_isReportedWithTheNumberOfTheBroker() {
    Member own = new Member("c1", true, OptionalLong.of(-3), OptionalLong.of(0), false);
    Finding usedUp =
        first(
            "prefetch-used-up",
            consumer -> {
              consumer.idle(TWO_SECONDS);
              consumer.view = view().withBacklog(5, 0).withConsumers(List.of(own));
            });
    assertThat(usedUp.what()).contains("may send 0 more", "a batch was larger");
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
  void drainingKeys_areReportedWithTheOldConsumer() {
    Finding draining =
        first(
            "keys-draining",
            consumer -> consumer.view = view().withBacklog(300, 200).withDraining(2, 200, "c9"));

    assertThat(draining.what()).contains("2 key ranges", "consumer c9 acknowledges 200");
  }

  @Test
  void otherConsumerWithTheMostMessages_isReported() {
    Finding starved =
        first(
            "other-consumer-has-messages",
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
    assertThat(starved.what()).startsWith("consumer most ");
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
  void orderNotKept_namesTheRequestedOrder() {
    BrokerStatisticsBuilder shared =
        view()
            .withSpread(Spread.SHARED)
            .withConsumers(List.of(otherConsumer("a", 0), otherConsumer("b", 0)));

    assertThat(
            builder(
                    consumer -> {
                      consumer.ordering = Ordering.BY_KEY;
                      consumer.view = shared;
                    })
                .explain()
                .text())
        .contains("uses orderedBy(...)");
    assertThat(
            builder(
                    consumer -> {
                      consumer.ordering = Ordering.TOTAL;
                      consumer.view = shared;
                    })
                .explain()
                .text())
        .contains("uses ordered()");
  }

  @Test
  void undeliveredBacklog_isReportedAsStalled() {
    ConsumerSnapshotBuilder builder = new ConsumerSnapshotBuilder().idle(TEN_SECONDS);
    builder.view = view().withBacklog(5, 0);

    assertThat(builder.explain().state()).isEqualTo(FlowState.STALLED);
  }

  @Test
  void standby_isNotStalled_byTheBacklogOfTheActiveConsumer() {
    var unknown = OptionalLong.empty();
    var other = new Member("other", false, unknown, unknown, false);
    for (boolean known : List.of(true, false)) {
      var own = new Member("own", true, unknown, unknown, false, known);
      ConsumerSnapshotBuilder builder = new ConsumerSnapshotBuilder().idle(TEN_SECONDS);
      builder.view =
          view().withSpread(Spread.ONE).withBacklog(5, 0).withConsumers(List.of(own, other));

      assertThat(builder.explain().state()).isEqualTo(known ? FlowState.STANDBY : FlowState.IDLE);
      assertThat(builder.explain().findings()).isEmpty();
    }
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
        .contains("last disconnect reset by peer")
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
            "process paused", "last disconnect", "partly", "alarm", "draining", "rate limit");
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

  @ParameterizedTest
  @CsvSource({
    "1, 0, 0, 2000, stalled-for-unknown-reason",
    "0, 1, 0, 2000, waiting-for-retry",
    "0, 0, 1, 5000, failed-messages-stuck"
  })
  void quietTimeBeforeAMessage_isNoStandstill(
      int waiting, int delayed, int republishing, long millis, String code) {
    ConsumerSnapshotBuilder consumer = new ConsumerSnapshotBuilder().idle(TEN_SECONDS);
    consumer.waiting = waiting;
    consumer.delayed = delayed;
    consumer.republishing = republishing;

    consumer.withoutWork = Duration.ofMillis(1_999);
    assertThat(consumer.explain().findings()).isEmpty();
    consumer.withoutWork = Duration.ofMillis(millis);
    assertThat(consumer.explain().findings()).extracting(Finding::code).containsExactly(code);
  }

  @Test
  void backlogFromBeforeTheLastDelivery_isNoFinding() {
    ConsumerSnapshotBuilder consumer = new ConsumerSnapshotBuilder().idle(TEN_SECONDS);
    consumer.view = view().withBacklog(500, 0).withLag(TEN_SECONDS);
    assertThat(consumer.explain().findings()).isEmpty();
    assertThat(consumer.explain().state()).isEqualTo(FlowState.IDLE);

    consumer.idle(TEN_SECONDS.plusMillis(100));
    assertThat(consumer.explain().findings())
        .extracting(Finding::code)
        .containsExactly("broker-not-delivering");
  }

  @Test
  void failingHandlers_getNoAdviceToRaiseConcurrency() {
    ConsumerSnapshotBuilder consumer = new ConsumerSnapshotBuilder().overloaded(TEN_SECONDS);
    assertThat(consumer.explain().text()).contains("raise concurrency");

    for (Duration since : List.of(Duration.ofSeconds(1), TEN_SECONDS)) {
      consumer.failing =
          new ConsumerSnapshot.Failing(
              800, since, ConsumerSnapshot.Failing.Source.HANDLER, "X", "");
      assertThat(consumer.explain().text()).doesNotContain("raise concurrency");
    }
    assertThat(consumer.explain().findings())
        .extracting(Finding::code)
        .containsExactly("handlers-failing");
  }
}
