package io.floatvalve.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Message;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.PublishOutcome.NotSent;
import io.floatvalve.simulation.broker.Instance;
import io.floatvalve.simulation.broker.SimulatedBroker;
import io.floatvalve.simulation.broker.SimulatedBroker.Style;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** How publishers and their blocked callers share a heap of 256 MiB. */
final class SmallHeapTest {
  @RegisterExtension final SimulatedTime time = new SimulatedTime();
  private final SimulatedBroker broker = time.broker.heapOfInstances(256);

  private static Sender sender(Instance instance, boolean blocks) {
    Sender sender = new Sender(instance, each -> each.blockIfQueueFull(blocks));
    sender.copiesPayloads = !blocks; // a shared one would count only once
    return sender.ofSize(100_000);
  }

  @ParameterizedTest
  @CsvSource({"0, 550", "1, 170"})
  void publisherThatNeverBlocks_buffersAStall_alsoBesideALoop(int loops, int messages) {
    Instance instance = broker.connect();
    Sender loop = sender(instance, true);
    Sender sender = sender(instance, false);
    instance.network.stall(3);
    Time.inBackground(() -> loop.burst(700 * loops));
    Time.sleep(1);

    sender.burst(messages);

    assertThat(sender.count(Kind.CONFIRMED)).isEqualTo(messages);
  }

  @Test
  void limitOfTheApplication_isKept_andTakesNothingFromOthers() {
    Instance instance = broker.connect();
    Sender own = new Sender(instance, each -> each.blockIfQueueFull(false).memoryLimit(90_000_000));
    Sender other = sender(instance, false);
    instance.network.stall(3);

    own.ofSize(100_000).burst(1_000);
    other.burst(500);

    assertThat(own.count(Kind.CONFIRMED)).isEqualTo(900);
    assertThat(other.count(Kind.CONFIRMED)).isEqualTo(500);
  }

  @Test
  void twentyPublishers_holdAtMostAQuarterOfTheHeap() {
    Instance instance = broker.connect();
    List<Sender> all = Stream.generate(() -> sender(instance, true)).limit(20).toList();
    instance.network.stall(3);

    all.forEach(each -> Time.inBackground(() -> each.burst(600)));
    Time.sleep(2);

    assertThat(instance.budgetedBytes()).isBetween(40L << 20, 64L << 20);
  }

  @Test
  void burstOverEightPublishersThatNeverBlock_isConfirmed() {
    Instance instance = broker.connect();
    List<Sender> all = Stream.generate(() -> sender(instance, false)).limit(8).toList();
    instance.network.stall(1);

    all.forEach(each -> each.burst(120));

    assertThat(all).allMatch(each -> each.count(Kind.CONFIRMED) == 120);
  }

  @Test
  void twentyPublishersThatNeverBlock_holdAboutThreeEighthsOfTheHeap_andEachKeepsABuffer() {
    Instance instance = broker.connect();
    List<Sender> all = Stream.generate(() -> sender(instance, false)).limit(20).toList();
    instance.network.stall(3);

    all.forEach(each -> each.burst(600));

    assertThat(all).allMatch(each -> each.count(Kind.CONFIRMED) >= 5);
    assertThat(broker.messages("orders")).hasSizeBetween(1_000, 1_150);
    assertThat(instance.budgetedBytes()).isZero();
  }

  @ParameterizedTest
  @CsvSource({"RABBITMQ, 20, 150, 100000", "RABBITMQ, 60, 5, 2000000", "PULSAR, 20, 150, 100000"})
  void broadcastOverPublishersThatNeverBlock_countsEachPayloadOnce(
      Style style, int publishers, int messages, int size) {
    Instance instance = broker.style(style).connect();
    List<Sender> all = Stream.generate(() -> sender(instance, false)).limit(publishers).toList();
    instance.network.stall(1);

    for (int i = 0; i < messages; i++) {
      Message message = Message.of(new byte[size]);
      for (Sender each : all) {
        var unused = each.publisher.publishAsync(message);
      }
    }
    all.forEach(each -> each.publisher.close());

    assertThat(broker.messages("orders").size()).isEqualTo(publishers * messages);
    assertThat(instance.budgetedBytes()).isZero();
  }

  @Test
  void broadcastOnPulsar_givesTheClientCopiesOfAboutAQuarterOfTheHeap() {
    Instance instance = broker.style(Style.PULSAR).connect();
    List<Sender> all = Stream.generate(() -> sender(instance, false)).limit(50).toList();
    Message message = Message.of(new byte[600_000]);

    for (int round = 1; round <= 2; round++) {
      all.forEach(each -> each.burst(20));
      Time.sleep(10);
      instance.network.stall(2);
      for (int i = 0; i < 20 * all.size(); i++) {
        var unused = all.get(i % all.size()).publisher.publishAsync(message);
      }
      Time.sleep(1);

      assertThat(inFlight(instance)).isBetween(110L, 165L);
      Time.sleep(20);
    }
  }

  private static long inFlight(Instance instance) {
    return instance.metrics().stream()
        .filter(each -> each.name().endsWith("in.flight"))
        .mapToLong(each -> (long) each.value())
        .sum();
  }

  @Test
  void copiesOfPulsarsClient_stillCountAfterTheirTimeout() {
    Instance instance = broker.style(Style.PULSAR).connect();
    List<Sender> all =
        Stream.generate(
                () ->
                    new Sender(
                        instance, each -> each.blockIfQueueFull(false).timeout(Time.seconds(2))))
            .limit(50)
            .toList();
    all.forEach(each -> each.ofSize(100_000).burst(100));
    Time.sleep(1);
    instance.network.stall(8);
    Message message = Message.of(new byte[600_000]);

    for (int i = 0; i < 30 * all.size(); i++) {
      var unused = all.get(i % all.size()).publisher.publishAsync(message);
      Time.sleep(0.004);
    }

    assertThat(inFlight(instance)).isBetween(110L, 165L);
  }

  @Test
  void fullQueue_saysWhenOtherPublishersHaveUsedUpTheMemory() {
    Instance instance = broker.connect();
    Sender first = sender(instance, false);
    Sender second = sender(instance, false);
    instance.network.stall(3);

    assertThat(fillAndDescribe(first)).contains("queue is full").doesNotContain("other publishers");
    assertThat(fillAndDescribe(second)).contains("other publishers", "memoryLimit");
  }

  private static String fillAndDescribe(Sender sender) {
    sender.burst(700);
    return ((NotSent) sender.publisher.publishAsync(new byte[100_000]).join()).detail();
  }

  @Test
  void payloadsThatTheCollectorRoundsUp_stayWithinThreeEighths() {
    Instance instance = broker.connect();
    List<Sender> all = Stream.generate(() -> sender(instance, false)).limit(3).toList();
    instance.network.stall(1);

    all.forEach(each -> each.ofSize(530_000).burst(200));
    all.forEach(each -> each.publisher.close());

    assertThat(broker.messages("orders").size()).isBetween(90, 100);
    assertThat(instance.budgetedBytes()).isZero();
  }

  @ParameterizedTest
  @CsvSource({"true, 15, 25", "false, 0, 0"})
  void callers_areShedAfterHalfOfTheTimeout_ifTheirPayloadsFillHalfOfTheHeap(
      boolean ownPayloads, int least, int most) {
    Sender sender = sender(broker.connect(), true).ofSize(1_000_000);
    sender.copiesPayloads = ownPayloads;
    sender.instance.network.stall(20);

    for (int i = 0; i < 200; i++) {
      Time.inBackground(() -> sender.burst(1));
    }
    Time.sleep(14);
    assertThat(sender.outcomes).isEmpty();
    Time.sleep(3);

    assertThat(sender.outcomes.getOrDefault(Kind.NOT_SENT, 0)).isBetween(least, most);
  }

  @Test
  void messageLargerThanTheBudget_fitsBesideASmallOne() {
    Sender sender = sender(broker.heapOfInstances(16).connect(), false);
    sender.instance.network.stall(3);

    sender.burst(1);
    sender.ofSize(10_000_000).burst(2);

    assertThat(sender.count(Kind.CONFIRMED)).isEqualTo(2);
  }

  @Test
  void chainToAnotherPublisher_findsSpaceBesideTheLoopThatFeedsIt() {
    Instance instance = broker.connect();
    Sender first = sender(instance, true);
    Sender second = sender(instance, true);
    instance.network.setSpeed(100e6);
    Message message = Message.of(new byte[100_000]);

    for (int i = 0; i < 1_000; i++) {
      var unused = first.publisher.publishAsync(message).thenRun(() -> second.burst(1));
    }
    first.publisher.close();

    assertThat(second.count(Kind.CONFIRMED)).isEqualTo(1_000);
  }

  @ParameterizedTest
  @EnumSource
  void threadForEachMessage_shedsTheExcessAfterTheTimeout(Style style) {
    Sender sender = sender(broker.style(style).connect(), true).ofSize(1_000_000);
    sender.copiesPayloads = true;
    sender.instance.network.setSpeed(1e6);

    for (int i = 0; i < 4 * 90; i++) {
      Time.inBackground(() -> sender.burst(1));
      Time.sleep(0.25);
    }

    assertThat(sender.outcomes).containsOnlyKeys(Kind.CONFIRMED, Kind.NOT_SENT);
    assertThat(sender.outcomes.get(Kind.CONFIRMED)).isGreaterThan(80);
    assertThat(sender.outcomes.get(Kind.NOT_SENT)).isGreaterThan(100);
  }

  @ParameterizedTest
  @CsvSource({"RABBITMQ, 8, 8000000", "PULSAR, 8, 8000000", "RABBITMQ, 50, 600000"})
  void jobWithAPoolOfThreads_isConfirmedOnASlowLink(Style style, int threads, int size)
      throws Exception {
    Sender sender = sender(broker.style(style).connect(), true).ofSize(size);
    sender.copiesPayloads = true;
    sender.instance.network.setSpeed(size / 5.0);
    List<Thread> pool = new ArrayList<>();

    for (int i = 0; i < threads; i++) {
      pool.add(Time.inBackground(() -> sender.burst(3)));
    }
    for (Thread each : pool) {
      each.join();
    }
    sender.publisher.close();

    assertThat(sender.longestCall).isGreaterThan(30);
    assertThat(sender.count(Kind.CONFIRMED)).isEqualTo(3 * threads);
  }
}
