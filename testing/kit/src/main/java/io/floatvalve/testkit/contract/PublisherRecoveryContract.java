package io.floatvalve.testkit.contract;

import static io.floatvalve.testkit.contract.Waits.LIMIT;
import static io.floatvalve.testkit.contract.Waits.eventually;
import static io.floatvalve.testkit.contract.Waits.outcome;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatNoException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Event;
import io.floatvalve.MessagingException;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.PublishOutcome.NotSent;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.Publisher;
import io.floatvalve.testkit.DisruptsBroker;
import io.floatvalve.testkit.FaultProxy.Cut;
import io.floatvalve.testkit.FaultProxy.Direction;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A publisher continues after a fault, and each message gets one correct outcome in time. */
interface PublisherRecoveryContract {
  Duration TIMEOUT = Duration.ofSeconds(4);

  /** Far above the timeout, because a broker that starts slows the machine down. */
  Duration OUTCOME_LIMIT = TIMEOUT.plusSeconds(20);

  /**
   * Publishes on two threads while a fault happens. Checks that publishing continues after the
   * fault, and that each message gets an outcome in time.
   */
  private static Load publishDuring(Fixture fixture, Publisher<byte[]> publisher, Fault fault)
      throws Exception {
    Load load = new Load();
    load.start(publisher, 2);
    fixture.waitUntil(() -> load.count(Kind.CONFIRMED) >= 500);

    fault.run();

    int before = load.count(Kind.CONFIRMED);
    eventually(
        () ->
            assertThat(load.count(Kind.CONFIRMED))
                .as("messages confirmed after the fault; status: %s", fixture.messaging().explain())
                .isGreaterThan(before + 500));
    load.stop(OUTCOME_LIMIT);
    assertThat(publisher.flush(OUTCOME_LIMIT)).isTrue();
    load.awaitOutcomes();
    assertThat(load.longestTime()).as("longest time to an outcome").isLessThan(OUTCOME_LIMIT);
    eventually(() -> assertThat(fixture.publisherMetric("in.flight")).isZero());
    return load;
  }

  @Test
  default void requireConnection_failsAtOnce_andLaterSucceeds(Fixture fixture) throws Exception {
    fixture.proxy.refuse();
    Duration longerThanAnyTest = Duration.ofDays(1);

    assertThatThrownBy(() -> fixture.messaging().requireConnection(longerThanAnyTest))
        .isInstanceOf(MessagingException.class)
        .hasMessageContaining(":" + fixture.proxy.port());

    fixture.proxy.accept();
    eventually(
        () ->
            assertThatNoException().isThrownBy(() -> fixture.messaging().requireConnection(LIMIT)));
  }

  @Test
  default void requireConnection_failsIfTheBrokerIsSilent(Fixture fixture) {
    fixture.proxy.stall();

    assertThatThrownBy(() -> fixture.messaging().requireConnection(Duration.ofMillis(200)))
        .isInstanceOf(MessagingException.class)
        .hasMessageContaining(":" + fixture.proxy.port());
  }

  private static void assertOutcomesAndOrder(Fixture fixture, Load load) throws Exception {
    List<String> stored = fixture.stored();
    load.assertOutcomesMatch(stored);
    Load.assertStoredOnceInOrder(stored);
  }

  @Test
  @DisruptsBroker
  default void killedBroker_losesNoConfirmedMessage(Fixture fixture) throws Exception {
    Publisher<byte[]> publisher = fixture.publisher().timeout(TIMEOUT).open();

    Load load =
        publishDuring(
            fixture,
            publisher,
            () -> {
              // Messages that are sent from now on stay unconfirmed.
              fixture.proxy.stall(Direction.TO_BROKER);
              fixture.waitUntil(() -> fixture.publisherMetric("oldest.unconfirmed.seconds") > 0.3);
              fixture.broker.kill();
              fixture.proxy.unstall();
              fixture.broker.restart();
            });

    assertThat(fixture.publisherMetric("reconnects")).isPositive();
    if (!fixture.broker.resendsByItself()) {
      assertThat(load.count(Kind.UNKNOWN))
          .as("messages in flight when the broker was killed")
          .isPositive();
    }
    assertOutcomesAndOrder(fixture, load);
  }

  @ParameterizedTest
  @EnumSource(Cut.class)
  @AllBrokerVersions
  default void publisher_reconnectsAfterRepeatedConnectionLoss(Cut how, Fixture fixture)
      throws Exception {
    Publisher<byte[]> publisher = fixture.publisher().timeout(TIMEOUT).open();

    Load load =
        publishDuring(
            fixture,
            publisher,
            () -> {
              for (int cut = 1; cut <= 3; cut++) {
                int times = cut;
                assertThat(fixture.proxy.cut(how)).isPositive();
                fixture.waitUntil(() -> fixture.publisherMetric("reconnects") >= times);
              }
            });

    eventually(
        () ->
            assertThat(fixture.events())
                .anyMatch(event -> event.type() == Event.Type.CONNECTION_LOST));
    assertOutcomesAndOrder(fixture, load);
  }

  @ParameterizedTest
  @EnumSource(Direction.class)
  default void stalledNetwork_causesTimeouts_thenPublishingContinues(
      Direction direction, Fixture fixture) throws Exception {
    Publisher<byte[]> publisher = fixture.publisher().timeout(TIMEOUT).open();
    Load separateLoad = new Load();

    Load load =
        publishDuring(
            fixture,
            publisher,
            () -> {
              fixture.proxy.stall(direction);
              CompletableFuture<PublishOutcome> stalled =
                  separateLoad.publish(publisher, "while-stalled-0");
              assertThat(outcome(stalled).kind()).isIn(Kind.UNKNOWN, Kind.NOT_SENT);
              fixture.proxy.unstall();
            });

    assertThat(load.count(Kind.UNKNOWN)).isPositive();
    List<String> stored = fixture.stored();
    stored.remove("while-stalled-0");
    load.assertOutcomesMatch(stored);
    Load.assertStoredOnceInOrder(stored);
  }

  @Test
  default void messageTimesOutAndIsNotSent_ifTheBrokerIsUnreachable(Fixture fixture)
      throws Exception {
    Publisher<byte[]> publisher = fixture.publisher().timeout(TIMEOUT).open();

    Load load =
        publishDuring(
            fixture,
            publisher,
            () -> {
              fixture.proxy.refuse();
              fixture.proxy.cut(Cut.RESET);
              fixture.waitUntil(() -> fixture.publisherMetric("disconnected") == 1);
              PublishOutcome waited = outcome(publisher.publishAsync(Load.message("refused-0")));
              assertThat(waited)
                  .isInstanceOfSatisfying(
                      NotSent.class,
                      outcome -> {
                        assertThat(outcome.reason()).isEqualTo(Reason.NO_CONNECTION);
                        assertThat(outcome.detail()).contains("no connection");
                      });
              fixture.proxy.accept();
            });

    assertThat(load.count(Kind.NOT_SENT)).isPositive();
    assertOutcomesAndOrder(fixture, load);
  }

  @Test
  @AllBrokerVersions
  default void resending_confirmsEveryMessage_andMayStoreDuplicates(Fixture fixture)
      throws Exception {
    Publisher<byte[]> publisher = fixture.publisher().timeout(LIMIT).resendUnconfirmed(true).open();
    Load load = new Load();
    load.start(publisher, 2);
    fixture.waitUntil(() -> load.count(Kind.CONFIRMED) >= 300);
    // The broker stores further messages, but its confirms do not arrive.
    fixture.proxy.stall(Direction.FROM_BROKER);
    CompletableFuture<PublishOutcome> again = load.publish(publisher, "again-0");
    fixture.waitUntil(() -> fixture.publisherMetric("in.flight") > 1);
    fixture.proxy.cut(Cut.RESET);
    fixture.proxy.unstall();

    fixture.waitUntil(() -> fixture.publisherMetric("reconnects") > 0);
    load.stop(LIMIT);
    assertThat(publisher.flush(LIMIT)).isTrue();

    load.assertAllOutcomes(Kind.CONFIRMED, load.published());
    assertThat(outcome(again).kind()).isEqualTo(Kind.CONFIRMED);
    if (!fixture.broker.resendsByItself()) {
      assertThat(fixture.publisherMetric("resends")).isPositive();
    }
    load.assertOutcomesMatch(fixture.stored());
  }

  @Test
  default void callbackOfALostMessage_canPublishItAgain(Fixture fixture) throws Exception {
    // The timeout of the second messages includes the reconnect.
    Duration timeout = fixture.broker.resendsByItself() ? Waits.GRACE : LIMIT;
    Publisher<byte[]> publisher = fixture.publisher().timeout(timeout).open();
    fixture.waitUntil(() -> !fixture.events(Event.Type.CONNECTED).isEmpty());
    fixture.proxy.stall(Direction.FROM_BROKER);
    Load load = new Load();
    List<CompletableFuture<Kind>> second =
        load.publish(publisher, "m", 20).stream()
            .map(
                first ->
                    first.thenApply(
                        lost ->
                            lost.kind() == Kind.UNKNOWN
                                ? publisher.publishAsync(Load.message("again-0")).join().kind()
                                : Kind.NACKED))
            .toList();
    fixture.waitUntil(() -> fixture.publisherMetric("in.flight") > 0);
    if (fixture.broker.resendsByItself()) {
      // This client library resends messages after a lost connection. So the test first waits for a
      // timeout.
      fixture.waitUntil(() -> fixture.publisherMetric("messages", "unknown") > 0);
    }

    fixture.proxy.cut(Cut.RESET);
    fixture.proxy.unstall();

    long confirmed = 0;
    for (CompletableFuture<Kind> each : second) {
      Kind kind = each.get(LIMIT.toSeconds(), TimeUnit.SECONDS);
      confirmed += kind == Kind.CONFIRMED ? 1 : 0;
    }
    assertThat(confirmed).as("messages published by callbacks").isPositive();
    long expectedUnknown = confirmed;
    // The class Load counts outcomes in its own callbacks, which may run later than those of this
    // test.
    eventually(
        () -> assertThat((long) load.count(Kind.UNKNOWN)).isGreaterThanOrEqualTo(expectedUnknown));
  }
}
