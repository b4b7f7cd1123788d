package io.floatvalve.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Event;
import io.floatvalve.Health;
import io.floatvalve.Message;
import io.floatvalve.Publisher;
import io.floatvalve.RateLimit;
import io.floatvalve.internal.MessagingSettings;
import io.floatvalve.simulation.broker.Instance;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A healthy service has no findings, and the finding of a broken one has no gaps. */
@Tag("slow")
final class TrueFindingsTest {
  private static final String UP = "";

  @RegisterExtension final SimulatedTime time = new SimulatedTime();
  private final List<Event.Type> events = new ArrayList<>();
  private Instance instance;

  @ParameterizedTest
  @CsvSource({"10, 25", "35, 80", "300, 700"})
  void longCalls_areNoFinding_onceTheFirstHasEnded(int seconds, int pause) {
    consumer().orderedBy(Message::key).start(each -> Time.sleep(seconds));
    publish(1, "a");
    Time.sleep(seconds * 0.8);
    publish(1, "b");
    Time.sleep(seconds * 0.2 + 1);
    events.clear();

    for (int i = 0; i < 3; i++) {
      publish(2, "a");
      assertThat(findingsFor(pause)).containsExactly(UP);
    }
    assertThat(events).doesNotContain(Event.Type.STALLED);
  }

  @ParameterizedTest
  @CsvSource({"0.02, 1", "0.02, 20", "3, 1", "3, 20", "20, 1", "20, 5"})
  void reconnect_isNoStall(double call, int outage) {
    publish(5_000, "a");
    consumer().orderedBy(Message::key).start(each -> Time.sleep(call));
    Time.sleep(2.5 * call + 5);
    instance.network.setRoundTrip(0.3);

    instance.network.cut(outage);

    Set<String> codes = new HashSet<>();
    for (double end = Time.now() + outage + 2 * call + 10; Time.now() < end; Time.sleep(0.05)) {
      instance.health().findings().forEach(each -> codes.add(each.code()));
    }
    assertThat(codes).contains("not-connected").doesNotContain("stalled-for-unknown-reason");
  }

  @Test
  void unevenBatchesBehindABacklog_areBusyAndNotSlow() {
    var calls = new AtomicInteger();
    publish(10_000, "a");
    consumer()
        .concurrency(1)
        .startBatch(
            100, Duration.ZERO, all -> Time.sleep(calls.incrementAndGet() % 4 == 0 ? 4 : 1));
    Time.sleep(30);

    assertThat(findingsFor(60)).containsExactly("handlers-busy");
  }

  @Test
  void slowdownOfUnevenCalls_isSlowAndNotBusy() {
    var random = new SplittableRandom(1);
    var calls = new AtomicInteger();
    consumer()
        .concurrency(4)
        .start(
            each -> {
              int call = calls.incrementAndGet();
              Time.sleep(call > 600 || call % 6 == 0 ? random.nextDouble(0.4, 0.8) : 0.02);
            });
    trickle(1_000, 1 / 12.0);
    Time.sleep(58);

    assertThat(findingsFor(30)).containsExactly("handler-slow");
  }

  @Test
  void singleCallsOfAFailedBatch_areNamedAsTheCause() {
    var calls = new AtomicInteger();
    publish(500, "a");
    consumer()
        .concurrency(1)
        .startBatch(
            100,
            Duration.ofSeconds(1),
            batch -> {
              Time.sleep(0.1);
              if (calls.incrementAndGet() == 5) {
                throw new IllegalStateException();
              }
            });
    Time.sleep(8);

    assertThat(instance.health().findings())
        .singleElement()
        .extracting(Health.Finding::problem)
        .asString()
        .contains("the failed batch", "one call for each message");
  }

  @Test
  void batchThatFillsBesideACall_isNoFinding() {
    consumer().startBatch(500, Duration.ofSeconds(20), batch -> Time.sleep(3));
    trickle(400, 0.2);
    Time.sleep(25);

    assertThat(findingsFor(50)).containsExactly(UP);
  }

  @Test
  void batchThatFillsUnderARateLimit_waitsForNoRetry() {
    publish(100, "a");
    consumer()
        .rateLimit(RateLimit.messagesPerSecond(2))
        .startBatch(100, Duration.ofSeconds(20), batch -> {});

    assertThat(findingsFor(50)).isSubsetOf(UP, "rate-limit-near");
  }

  @Test
  void batchThatNearlyFillsTheMemory_isNoFinding_andCountsAsUnacknowledged() {
    consumer().memoryLimit(10_000).startBatch(100, Duration.ofSeconds(20), batch -> {});
    publish(90, "a");

    assertThat(findingsFor(10)).containsExactly(UP);
    assertThat(instance.explain()).containsPattern("unacknowledged +90 messages");
    assertThat(instance.metrics())
        .filteredOn(each -> each.name().matches("floatvalve.consumer.(waiting|unacknowledged)"))
        .map(each -> each.value())
        .containsExactly(90.0, 90.0);
  }

  @ParameterizedTest
  @CsvSource({"120, 0", "0, 120"})
  void failingHandler_staysReported_whileItsNextCallIsPending(int maxWait, int call) {
    consumer()
        .retryDelays(Duration.ofSeconds(1))
        .startBatch(
            100,
            Duration.ofSeconds(maxWait),
            batch -> {
              Time.sleep(call);
              throw new IllegalStateException();
            });
    publish(1, "a");
    Time.sleep(400);

    assertThat(findingsFor(300)).containsExactly("handlers-failing");
    instance.close(Duration.ofMinutes(3));
  }

  @ParameterizedTest
  @CsvSource({"20, true", "5000, false"})
  void overloadedKeyWithRetries_staysReported_withAdviceOnlyForAFullPrefetch(
      int prefetch, boolean full) {
    var calls = new AtomicInteger();
    consumer()
        .orderedBy(Message::key)
        .prefetch(prefetch)
        .start(
            each -> {
              Time.sleep(0.05);
              if (calls.incrementAndGet() % 20 == 0) {
                each.retry();
              }
            });
    publish(1_000, "a");
    Time.sleep(10);

    assertThat(findingsFor(30)).containsExactly("handlers-idle");
    assertThat(instance.explain().contains("set a higher prefetch")).isEqualTo(full);
  }

  @Test
  void failureAtTheEndOfALongCall_isNotStuck() {
    consumer()
        .start(
            each -> {
              Time.sleep(10);
              each.retryAfter(Duration.ofMinutes(1));
            });
    instance.network.setRoundTrip(0.6);
    publish(1, "a");
    Time.sleep(9);

    assertThat(findingsFor(5)).containsExactly(UP);
  }

  @Test
  void failedMessages_areNotExplainedAsSuccesses() {
    consumer().discardFailed().start(each -> each.discard("invalid"));
    publish(300, "a");
    Time.sleep(1);

    assertThat(instance.explain()).containsPattern("per second, 0 ?% successfully");
  }

  @Test
  void largeMessageOnASlowLink_isNoSilence() {
    instance = time.broker.connect();
    instance.network.setSpeed(1e6);
    Publisher<byte[]> publisher = instance.publisher("q").open();
    publisher.publish(new byte[100]);
    var outcome = publisher.publishAsync(new byte[4_000_000]);

    assertThat(findingsFor(6)).containsExactly(UP);
    assertThat(outcome).isDone();
  }

  private ConsumerBuilder<byte[]> consumer() {
    instance =
        time.broker.connect(
            MessagingSettings.DEFAULTS.plusListener(event -> events.add(event.type())));
    return instance.consumer("q");
  }

  private void publish(int messages, String key) {
    for (int i = 0; i < messages; i++) {
      time.broker.store("q", Message.builder(new byte[100]).key(key).build());
    }
  }

  private void trickle(int messages, double pause) {
    Time.inBackground(
        () -> {
          for (int i = 0; i < messages; i++) {
            publish(1, "a");
            Time.sleep(pause);
          }
        });
  }

  /** Returns each combination of codes that health reports in this time. */
  private Set<String> findingsFor(int seconds) {
    Set<String> seen = new HashSet<>();
    for (int i = 0; i < 4 * seconds; i++) {
      Time.sleep(0.25);
      List<String> codes = instance.health().findings().stream().map(Health.Finding::code).toList();
      seen.add(String.join(", ", codes));
    }
    return seen;
  }
}
