package io.floatvalve.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.PublishException;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.Publisher;
import io.floatvalve.PublisherBuilder;
import io.floatvalve.RateLimit;
import io.floatvalve.simulation.broker.SimulatedBroker;
import io.floatvalve.simulation.broker.SimulatedBroker.Style;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Each caller that waits for space is woken when it can continue, and not before. A forgotten one
 * would look by itself after a second, so these tests allow less time than that.
 */
final class BlockedCallersTest {
  @RegisterExtension final SimulatedTime time = new SimulatedTime();
  private final SimulatedBroker broker = time.broker;
  private final List<Thread> callers = new ArrayList<>();
  private final List<Reason> failures = new ArrayList<>();
  private int confirmed;
  private long waits;

  private PublisherBuilder<byte[]> builder(Style style) {
    return broker.style(style).connect().publisher("orders").memoryLimit(1_000);
  }

  private void startCallers(Publisher<byte[]> publisher, int count, int... sizes) {
    for (int i = 0; i < count; i++) {
      byte[] payload = new byte[sizes[i % sizes.length]];
      callers.add(Time.inBackground(() -> publish(publisher, payload)));
    }
    Time.sleep(0.001);
  }

  private void publish(Publisher<byte[]> publisher, byte[] payload) {
    try {
      publisher.publish(payload);
      confirmed++;
    } catch (PublishException e) {
      failures.add(e.unconfirmed().get(0).reason());
    }
    long own = waitsOfThisThread();
    waits += own;
  }

  @SuppressWarnings("deprecation") // Java 17 has no threadId()
  private static long waitsOfThisThread() {
    return ManagementFactory.getThreadMXBean()
        .getThreadInfo(Thread.currentThread().getId())
        .getWaitedCount();
  }

  @ParameterizedTest
  @EnumSource
  void confirm_wakesOnlyCallersThatCanContinue(Style style) {
    startCallers(builder(style).open(), 200, 500);

    Time.sleep(0.5);

    assertThat(confirmed).isEqualTo(200);
    assertThat(waits).isLessThan(200 * 10);
  }

  @Test
  void oneConfirm_letsAllCallersEnterForWhichItMakesSpace() {
    Publisher<byte[]> publisher = builder(Style.RABBITMQ).maxInFlight(1).open();
    broker.delayConfirms(0.1);
    startCallers(publisher, 1, 1_000);
    List<Object> queued = new ArrayList<>();
    for (int i = 0; i < 100; i++) {
      Time.inBackground(() -> queued.add(publisher.publishAsync(new byte[10])));
    }

    Time.sleep(0.11);

    assertThat(queued).hasSize(100);
  }

  @ParameterizedTest
  @EnumSource
  void callersWithMixedSizes_allContinue(Style style) {
    startCallers(builder(style).open(), 200, 900, 0, 10, 2_000, 400);

    Time.sleep(0.5);

    assertThat(confirmed).isEqualTo(200);
  }

  @Test
  void smallMessages_passLargeOnesThatDoNotFit() {
    broker.partitions(1_000).freeze(0, 5);
    broker.freeze(1, 0.1);
    Publisher<byte[]> publisher = builder(Style.PULSAR).open();
    startCallers(publisher, 2, 500);
    startCallers(publisher, 50, 900);
    startCallers(publisher, 50, 100);

    Time.sleep(0.3);
    assertThat(confirmed).isEqualTo(51);
    Time.sleep(5);
    assertThat(confirmed).isEqualTo(102);
  }

  @ParameterizedTest
  @EnumSource
  void callersUnderARateLimit_useAllOfIt(Style style) {
    var publisher = builder(style).rateLimit(RateLimit.messagesPerSecond(400)).open();
    startCallers(publisher, 200, 100, 300);

    Time.sleep(0.6);

    assertThat(confirmed).isEqualTo(200);
  }

  @ParameterizedTest
  @EnumSource
  void interruptedCallers_passTheirTurnOn(Style style) {
    startCallers(builder(style).open(), 200, 500);

    for (int i = 0; i < 200; i += 2) {
      callers.get(i).interrupt();
      Time.sleep(0.000_1);
    }
    Time.sleep(0.5);

    assertThat(failures).containsOnly(Reason.INTERRUPTED).hasSize(200 - confirmed);
    assertThat(confirmed).isGreaterThanOrEqualTo(100);
  }

  @ParameterizedTest
  @EnumSource
  void twiceTheRateLimit_stillGetsMostOfItConfirmed(Style style) {
    var publisher =
        builder(style)
            .rateLimit(RateLimit.messagesPerSecond(50))
            .timeout(Duration.ofSeconds(2))
            .open();
    broker.delayConfirms(0.03);

    for (int i = 0; i < 1_500; i++) {
      startCallers(publisher, 1, 1);
      Time.sleep(0.009);
    }

    assertThat(confirmed).as("of 750 that the limit allows").isGreaterThan(650);
  }

  @Test
  void close_releasesAllCallers() {
    Publisher<byte[]> publisher = builder(Style.RABBITMQ).open();
    broker.delayConfirms(5);
    startCallers(publisher, 200, 500);

    Time.inBackground(publisher::close);
    Time.sleep(0.01);

    assertThat(failures).containsOnly(Reason.CLOSED).hasSize(198);
  }

  @Test
  void callbackThatWaitsForAConfirm_isNotWokenByOthers() {
    Publisher<byte[]> publisher = builder(Style.PULSAR).open();
    broker.setSpeed(1_000);

    for (int i = 0; i < 100; i++) {
      var unused =
          publisher.publishAsync(new byte[1]).thenRun(() -> publish(publisher, new byte[1]));
    }
    Time.sleep(0.5);

    assertThat(confirmed).isEqualTo(100);
    assertThat(waits).isLessThan(100 * 10);
  }
}
