package io.floatvalve.simulation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.PublishException;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.PublisherBuilder;
import io.floatvalve.simulation.broker.SimulatedBroker;
import io.floatvalve.simulation.broker.SimulatedBroker.Style;
import java.util.Collections;
import java.util.Map;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What the timeout means for a job that takes longer, while the broker keeps confirming. */
final class PublishTimeoutTest {
  @RegisterExtension final SimulatedTime time = new SimulatedTime();
  private final SimulatedBroker broker = time.broker;

  /** The link carries ten messages a second. */
  private Sender onASlowLink(UnaryOperator<PublisherBuilder<byte[]>> settings) {
    Sender sender = new Sender(broker, settings).ofSize(100_000);
    sender.instance.network.setSpeed(1_000_000);
    return sender;
  }

  @ParameterizedTest
  @CsvSource({"RABBITMQ, 30", "PULSAR, 30", "RABBITMQ, 0.5", "PULSAR, 0.5"})
  void list_isConfirmed_withAnyTimeout(Style style, double timeout) {
    broker.style(style);
    Sender sender = onASlowLink(each -> each.timeout(Time.seconds(timeout)));

    sender.publisher.publishAll(Collections.nCopies(500, new byte[100_000]));

    assertThat(broker.messages("orders")).hasSize(500);
    assertThat(Time.now()).isLessThan(52);
  }

  @ParameterizedTest
  @EnumSource
  void loop_isConfirmed_evenIfThePublisherIsClosedAtOnce(Style style) {
    broker.style(style);
    Sender sender = onASlowLink(each -> each);

    sender.burst(500);
    sender.publisher.close();

    assertThat(sender.outcomes).isEqualTo(Map.of(Kind.CONFIRMED, 500));
  }

  @ParameterizedTest
  @ValueSource(ints = {20, 50})
  void loopUnderAQuota_isConfirmed(int quota) {
    broker.style(Style.PULSAR).setQuota("orders", quota);
    Sender sender = new Sender(broker);

    sender.burst(2_000);

    assertThat(sender.count(Kind.CONFIRMED)).isEqualTo(2_000);
    assertThat(sender.longestCall).isLessThan(10);
  }

  @ParameterizedTest
  @CsvSource({"RABBITMQ, 30", "PULSAR, 30", "RABBITMQ, 5"})
  void timeoutOfTheApplication_isADeadline_andLeavesNothingUnknown(Style style, int timeout) {
    broker.style(style);
    Sender sender = onASlowLink(each -> each.timeout(Time.seconds(timeout)));

    sender.burst(500);
    sender.publisher.close();

    assertThat(Time.now()).isLessThan(timeout + 0.1);
    assertThat(sender.outcomes).containsOnlyKeys(Kind.CONFIRMED, Kind.NOT_SENT);
  }

  @Test
  void blockingPublishBehindALoop_endsWithinTheDefaultTimeout() {
    Sender sender = onASlowLink(each -> each);
    sender.burst(500);

    assertThatThrownBy(() -> sender.publisher.publish(new byte[1]))
        .isInstanceOf(PublishException.class);

    assertThat(Time.now()).isLessThan(30.1);
  }

  @Test
  void closeOfMessaging_givesEachMessageAnOutcome_beforeTheUsualGracePeriodEnds() {
    Sender sender = onASlowLink(each -> each);
    sender.burst(600);

    sender.instance.close();

    assertThat(Time.now()).isBetween(25.0, 27.0);
    assertThat(sender.outcomes.values().stream().mapToInt(each -> each).sum()).isEqualTo(600);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void ofTwoClosingThreads_theEarlierDeadlineApplies(boolean onlyPublisher) throws Exception {
    Sender sender = onASlowLink(each -> each);
    sender.burst(600);
    Thread first =
        Time.inBackground(onlyPublisher ? sender.publisher::close : sender.instance::close);
    Time.sleep(1);

    assertThat(sender.instance.close(Time.seconds(5))).isFalse();

    assertThat(sender.outcomes.values().stream().mapToInt(each -> each).sum()).isEqualTo(600);
    first.join();
    assertThat(Time.now()).isBetween(6.0, 7.0);
  }

  @Test
  void loopAndClose_giveUp_oneTimeoutAfterTheLastConfirm() {
    Sender sender = onASlowLink(each -> each);
    sender.burst(600);
    Time.inBackground(
        () -> {
          Time.sleep(40);
          sender.instance.network.stall(1_000);
        });

    sender.publisher.close();

    assertThat(Time.now()).isBetween(69.5, 70.5);
    assertThat(sender.outcomes).containsOnlyKeys(Kind.CONFIRMED, Kind.UNKNOWN, Kind.NOT_SENT);
  }

  @ParameterizedTest
  @EnumSource
  void listThatWaitsForSpace_givesUp_oneTimeoutAfterTheLastConfirm(Style style) {
    broker.style(style);
    Sender sender = onASlowLink(each -> each.memoryLimit(1_000_000));
    Time.inBackground(
        () -> {
          Time.sleep(0.15);
          sender.instance.network.stall(1_000);
        });
    // The first confirm frees too little space for the third message.
    var list = Stream.of(100_000, 800_000, 800_000, 800_000).map(byte[]::new).toList();

    assertThatThrownBy(() -> sender.publisher.publishAll(list))
        .isInstanceOf(PublishException.class);

    assertThat(Time.now()).isBetween(30.0, 31.0);
  }

  @ParameterizedTest
  @EnumSource
  void reconnectWithoutAConfirm_doesNotRestartTheTimeout(Style style) {
    Sender sender = new Sender(broker.style(style));
    broker.delayConfirms(1_000);
    sender.instance.network.cut(15);
    Time.sleep(1);

    assertThatThrownBy(() -> sender.publisher.publishAll(Collections.nCopies(3, new byte[1])))
        .isInstanceOf(PublishException.class);

    assertThat(Time.now()).isBetween(31.0, 32.0);
  }

  @Test
  void messageForAFrozenPartition_timesOut_whileOthersAreConfirmed() {
    Sender sender = new Sender(broker.style(Style.PULSAR).partitions(100));
    broker.freeze(0, 1_000);

    sender.steady(1, 32);

    assertThat(sender.outcomes).containsEntry(Kind.UNKNOWN, 1);
  }

  @Test
  void largeMessage_getsItsTurn_whileALoopKeepsTheMemoryFull() throws Exception {
    Sender sender = onASlowLink(each -> each.memoryLimit(2_000_000));
    Thread loop = Time.inBackground(() -> sender.loop(60));
    Time.sleep(1);

    assertThat(sender.publisher.publishAsync(new byte[1_900_000]).join().kind())
        .isEqualTo(Kind.CONFIRMED);

    assertThat(Time.now()).isLessThan(40);
    loop.join();
    assertThat(sender.count(Kind.CONFIRMED)).isEqualTo(sender.sent);
  }

  @Test
  void largeMessagesOnASlowLink_leaveNothingUnknown() {
    Sender sender = onASlowLink(each -> each.timeout(Time.seconds(30))).ofSize(4_000_000);

    sender.burst(15);

    assertThat(sender.count(Kind.UNKNOWN)).isZero();
    assertThat(sender.count(Kind.CONFIRMED)).isGreaterThan(4);
  }
}
