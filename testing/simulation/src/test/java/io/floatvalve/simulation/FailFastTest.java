package io.floatvalve.simulation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.PublishException;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.PublishOutcome.NotSent;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.PublisherBuilder;
import io.floatvalve.RateLimit;
import io.floatvalve.internal.MessagingSettings;
import io.floatvalve.simulation.broker.SimulatedBroker;
import io.floatvalve.simulation.broker.SimulatedBroker.Style;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** When a publisher with {@code failFast} and a timeout of 2 s rejects messages, and when not. */
final class FailFastTest {
  @RegisterExtension final SimulatedTime time = new SimulatedTime();
  private final SimulatedBroker broker = time.broker;
  private final List<String> log = new ArrayList<>();

  private Sender open(Style style, UnaryOperator<PublisherBuilder<byte[]>> settings) {
    var logged = MessagingSettings.DEFAULTS.plusListener(event -> log.add(event.text()));
    return new Sender(
        broker.style(style).connect(logged),
        each -> settings.apply(each.timeout(Time.seconds(2)).failFast(true)));
  }

  private Sender open(Style style) {
    return open(style, each -> each);
  }

  private void assertNoneFailedFast(Sender sender) {
    sender.instance.close();
    assertThat(log).noneMatch(line -> line.contains("failFast"));
  }

  private static int waiting(Sender sender) {
    return sender.sent - sender.outcomes.values().stream().mapToInt(each -> each).sum();
  }

  private static void assertBurstIsConfirmed(Sender sender) {
    int before = sender.count(Kind.CONFIRMED);
    sender.burst(100);
    assertThat(sender.count(Kind.CONFIRMED)).isEqualTo(before + 100);
  }

  @ParameterizedTest
  @CsvSource({"RABBITMQ, true", "RABBITMQ, false", "PULSAR, true", "PULSAR, false"})
  void inAnOutage_oneMessageWaits_untilTheBrokerIsBack(Style style, boolean silent) {
    Sender sender = open(style);
    if (silent) {
      sender.instance.network.stall(20);
    } else {
      sender.instance.network.cut(20);
    }
    Time.sleep(0.1);

    sender.steady(100, 1.9);
    assertThat(sender.outcomes).isEmpty();
    sender.steady(100, 2.2);
    while (Time.now() < 19) {
      sender.steady(100, 0.5);
      assertThat(waiting(sender)).isLessThanOrEqualTo(1);
    }
    sender.steady(100, 4);

    assertBurstIsConfirmed(sender);
  }

  @Test
  void allMethodsFailAtOnce_andTheLogCountsThem() {
    Sender sender = open(Style.RABBITMQ);
    sender.instance.network.cut(20);
    Time.sleep(0.1);
    sender.burst(1);
    Time.sleep(3);
    sender.burst(1);
    double start = Time.now();

    assertThat(sender.publisher.publishAsync(new byte[1]).join())
        .isInstanceOfSatisfying(
            NotSent.class,
            outcome -> {
              assertThat(outcome.reason()).isEqualTo(Reason.NO_CONNECTION);
              assertThat(outcome.detail()).contains("failFast", "at least 2 s", "no connection");
            });
    assertThatThrownBy(() -> sender.publisher.publish(new byte[1]))
        .hasMessageContaining("failFast");
    assertThatThrownBy(() -> sender.publisher.publishAll(Collections.nCopies(300, new byte[1])))
        .isInstanceOfSatisfying(
            PublishException.class, thrown -> assertThat(thrown.unconfirmed()).hasSize(300));

    assertThat(Time.now() - start).isLessThan(0.01);
    Time.sleep(10);
    assertThat(log)
        .filteredOn(line -> line.contains("failFast"))
        .singleElement()
        .asString()
        .contains("of which failFast rejected 302");
  }

  @Test
  void callersThatWaitForSpace_areReleased() {
    Sender sender = open(Style.RABBITMQ, each -> each.memoryLimit(100));
    sender.instance.network.stall(20);
    sender.burst(1);
    Time.sleep(1.9);
    for (int i = 0; i < 10; i++) {
      Time.inBackground(() -> sender.burst(1));
    }

    Time.sleep(0.2);

    assertThat(sender.outcomes).isEqualTo(Map.of(Kind.UNKNOWN, 1, Kind.NOT_SENT, 9));
  }

  @Test
  void byDefault_everyMessageWaits() {
    Sender sender = new Sender(broker, each -> each.timeout(Time.seconds(2)));
    sender.instance.network.cut(20);

    sender.steady(100, 10);

    assertThat(waiting(sender)).isGreaterThan(190);
  }

  @ParameterizedTest
  @EnumSource
  void outageThatEndsInAnIdleTime_isForgotten(Style style) {
    Sender sender = open(style);
    sender.instance.network.cut(20);
    Time.sleep(0.1);
    sender.steady(10, 5);

    Time.sleep(60);

    assertBurstIsConfirmed(sender);
  }

  @Test
  void reconnectsWithoutConfirms_doNotEndIt() {
    Sender sender = open(Style.PULSAR);
    broker.delayConfirms(1_000);

    for (int i = 0; i < 10; i++) {
      sender.instance.network.cut(0);
      sender.steady(100, 0.7);
    }

    assertThat(waiting(sender)).isLessThanOrEqualTo(1);
  }

  @ParameterizedTest
  @EnumSource
  void idleTimesAndStallsOfHalfTheTimeout_failNoMessage(Style style) {
    Sender sender = open(style);

    for (int idleSeconds : List.of(0, 0, 600, 0)) {
      Time.sleep(idleSeconds);
      sender.instance.network.stall(1);
      sender.steady(100, 1.5);
    }

    assertThat(sender.count(Kind.CONFIRMED)).isEqualTo(sender.sent);
  }

  @ParameterizedTest
  @EnumSource
  void slowBrokerThatKeepsConfirming_doesNotStartIt(Style style) {
    Sender sender = open(style);
    broker.setSpeed(2);

    sender.steady(5, 10);

    assertThat(sender.count(Kind.CONFIRMED)).isLessThan(sender.sent);
    assertNoneFailedFast(sender);
  }

  @Test
  void nacks_doNotStartIt() {
    Sender sender = open(Style.RABBITMQ, each -> each.resendUnconfirmed(true));
    broker.setFull(true);

    sender.steady(10, 10);

    assertNoneFailedFast(sender);
  }

  /** Four publishers share the limit, so that each sends less than once in a timeout. */
  @Test
  void ownRateLimit_doesNotStartIt() {
    RateLimit limit = RateLimit.messagesPerSecond(1);
    List<Sender> senders = new ArrayList<>();
    for (int i = 0; i < 4; i++) {
      senders.add(open(Style.RABBITMQ, each -> each.rateLimit(limit)));
    }

    for (int i = 0; i < 40; i++) {
      senders.forEach(each -> Time.inBackground(() -> each.burst(1)));
      Time.sleep(0.5);
    }

    senders.forEach(this::assertNoneFailedFast);
    assertThat(log).anyMatch(line -> line.contains("rate limited"));
  }

  @Test
  void outageUnderARateLimit_startsIt() {
    Sender sender = open(Style.RABBITMQ, each -> each.rateLimit(RateLimit.messagesPerSecond(10)));
    sender.instance.network.stall(20);

    sender.steady(12, 5);

    assertThat(waiting(sender)).isLessThanOrEqualTo(1);
  }

  @Test
  void frozenPartition_doesNotStartIt_whileOthersConfirm() {
    broker.partitions(4);
    Sender sender = open(Style.PULSAR);
    sender.steady(50, 5);

    broker.freeze(0, 4);
    sender.steady(50, 10);

    assertThat(sender.count(Kind.UNKNOWN)).isPositive();
    assertNoneFailedFast(sender);
  }
}
