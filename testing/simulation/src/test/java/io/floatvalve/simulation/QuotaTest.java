package io.floatvalve.simulation;

import static io.floatvalve.PublishOutcome.Kind.CONFIRMED;
import static io.floatvalve.PublishOutcome.Kind.UNKNOWN;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.RateLimit;
import io.floatvalve.simulation.broker.SimulatedBroker;
import io.floatvalve.simulation.broker.SimulatedBroker.Style;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The promises of {@code docs/rate-limits.md}. */
@Tag("slow")
final class QuotaTest {
  @RegisterExtension final SimulatedTime time = new SimulatedTime();
  private final SimulatedBroker broker = time.broker.style(Style.PULSAR);

  @ParameterizedTest
  @CsvSource({"20,1,30", "20,4,30", "20,1,10", "200,1,30", "200,1,10", "200,4,15", "1000,1,30"})
  void loops_useTheWholeQuota_andNoOutcomeIsUnknown(int quota, int instances, int timeout)
      throws Exception {
    broker.setQuota("orders", quota);
    List<Sender> senders =
        Stream.generate(() -> new Sender(broker, each -> each.timeout(Time.seconds(timeout))))
            .limit(instances)
            .toList();

    List<Thread> loops =
        senders.stream().map(each -> Time.inBackground(() -> each.loop(60))).toList();
    Time.sleep(59);

    assertThat(broker.messages("orders").size()).isGreaterThan(55 * quota);
    assertThat(senders).allMatch(each -> each.findings().contains("publishing-throttled"));
    for (Thread each : loops) {
      each.join();
    }
    assertThat(senders).map(each -> each.count(UNKNOWN)).containsOnly(0);
    assertThat(senders.stream().mapToInt(each -> each.count(CONFIRMED)).sum())
        .isEqualTo(broker.messages("orders").size());
  }

  @Test
  void quotaThatFallsBetweenBursts_leavesNoOutcomeUnknown() {
    Sender sender = new Sender(broker);
    sender.burst(30_000);
    assertThat(sender.count(CONFIRMED)).isEqualTo(30_000);
    broker.setQuota("orders", 100);
    Time.sleep(1);

    sender.burst(6_000);

    assertThat(sender.count(UNKNOWN)).isZero();
  }

  @Test
  void ownLimitBelowTheQuota_spreadsTheMessages() {
    broker.setQuota("orders", 100);
    Sender sender = new Sender(broker, each -> each.rateLimit(RateLimit.messagesPerSecond(90)));

    sender.burst(5_400);

    assertThat(sender.count(CONFIRMED)).isEqualTo(5_400);
    assertThat(Time.now()).isBetween(59.0, 61.0);
    assertThat(sender.findings()).doesNotContain("publishing-throttled");
  }

  @Test
  void quotaOfTheDeadLetters_slowsTheConsumerDown_andEachIsStoredOnce() {
    broker.setQuota("dead", 20);
    new Sender(broker).burst(2_000);
    AtomicInteger handled = new AtomicInteger();

    broker
        .connect()
        .consumer("orders")
        .deadLetter("dead")
        .start(each -> each.deadLetter("bad " + handled.incrementAndGet()));

    Time.sleep(50);
    assertThat(handled.get() - broker.messages("dead").size()).isLessThan(15 * 20);
    assertThat(Time.within(55, () -> broker.messages("orders").isEmpty())).isTrue();
    assertThat(broker.messages("dead")).hasSize(2_000);
  }

  /**
   * The broker's bucket is full at first, so the first rate that the consumer sees is almost twice
   * the quota. The window holds 6 s of that rate, and half as many retries again wait for it.
   */
  @Test
  void quotaOfTheRetries_slowsTheConsumerDown() {
    broker.setQuota("orders.retry", 100);
    new Sender(broker).burst(5_000);
    AtomicInteger failed = new AtomicInteger();
    var messaging = broker.connect();

    messaging
        .consumer("orders")
        .start(
            each -> {
              failed.incrementAndGet();
              each.retryAfter(Time.seconds(60));
            });

    for (int second = 1; second <= 30; second++) {
      Time.sleep(1);
      long stored =
          messaging.metrics().stream()
              .filter(each -> each.tags().containsValue("retried"))
              .mapToLong(each -> (long) each.value())
              .sum();
      assertThat(failed.get() - stored).isBetween(1L, 1_500L);
    }
  }
}
