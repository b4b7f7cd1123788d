package io.floatvalve.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.RateLimit;
import io.floatvalve.simulation.broker.Instance;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A batch handler reaches its rate limit, and keeps it when its calls fail. */
@Tag("slow")
final class BatchRateLimitTest {
  private static final Duration MAX_WAIT = Duration.ofMillis(200);
  private static final int SIZE = 100;

  @RegisterExtension final SimulatedTime time = new SimulatedTime();

  /** When each message was given to a batch handler. */
  private final List<Double> starts = new ArrayList<>();

  private int largestBatch;

  @ParameterizedTest
  @CsvSource({
    "one, 100, 0.1",
    "one, 100, 0.45",
    "one, 100, 0.5",
    "one, 100, 0.55",
    "one, 100, 0.7",
    "one, 100, 1",
    "one, 60, 0.8",
    "one, 13, 0.6",
    "one, 3, 0.9",
    "ordered, 100, 0.5",
    "keyed, 100, 0.5",
    "bytes, 100, 0.5",
    "bytes, 60, 0.8",
    "partition, 100, 0.5",
    "distant, 100, 0.5",
    "timeout, 100, 0.5"
  })
  void oneHandlerBehindABacklog_reachesTheLimit(String kind, int perSecond, double callSeconds) {
    store("q", 16 * perSecond);
    Instance instance = time.broker.connect();
    var builder = instance.consumer("q").concurrency(1);
    RateLimit limit = RateLimit.messagesPerSecond(perSecond);
    switch (kind) {
      case "ordered" -> builder.ordered();
      case "keyed" -> builder.orderedBy(Message::key);
      case "bytes" -> limit = RateLimit.bytesPerSecond((long) SIZE * perSecond);
      case "partition" -> limit = limit.perPartition();
      case "timeout" -> builder.handlerTimeout(Duration.ofSeconds(2));
      case "distant" -> instance.network.setRoundTrip(0.05);
      default -> {}
    }

    start(builder.rateLimit(limit), callSeconds);
    Time.sleep(15);

    assertThat(startsBetween(5, 15)).isGreaterThanOrEqualTo(8 * perSecond);
    assertThat(mostWithin(10)).isLessThanOrEqualTo(10 * perSecond + largestBatch);
    assertThat(mostWithin(0.95))
        .as("the limit, and what a batch collects within maxWait")
        .isLessThanOrEqualTo((int) (1.25 * perSecond));
  }

  @Test
  void limitForAMinute_isReachedWithCallsOfManySeconds() {
    store("q", 600);
    var builder = time.broker.connect().consumer("q").concurrency(1);

    start(builder.rateLimit(RateLimit.messages(100, Duration.ofMinutes(1))), 5);
    Time.sleep(300);

    assertThat(startsBetween(60, 300)).isGreaterThan(360);
    assertThat(mostWithin(59)).isLessThanOrEqualTo(100 + largestBatch);
    assertThat(largestBatch).isLessThan(20);
  }

  @Test
  void manyHandlersWithLongCalls_keepUpBelowTheLimit() {
    var builder = time.broker.connect().consumer("q").concurrency(16);
    start(builder.rateLimit(RateLimit.messagesPerSecond(13)), 2.6);

    for (int i = 0; i < 150; i++) {
      store("q", 4);
      Time.sleep(0.4);
    }

    assertThat(starts).hasSizeGreaterThan(590);
  }

  @Test
  void consumersThatShareALimit_reachItTogether() {
    store("q", 2_000);
    Instance instance = time.broker.connect();
    RateLimit limit = RateLimit.messagesPerSecond(100);
    for (int i = 0; i < 3; i++) {
      start(instance.consumer("q").concurrency(1).rateLimit(limit), 0.8);
    }

    Time.sleep(15);

    assertThat(startsBetween(5, 15)).isGreaterThan(800);
    assertThat(mostWithin(0.95)).isLessThanOrEqualTo(105);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 16})
  void batchesOfABacklog_leaveTurnsToAConsumerThatSharesTheLimit(int handlers) {
    store("q", 3_000);
    Instance instance = time.broker.connect();
    RateLimit limit = RateLimit.messagesPerSecond(100);
    start(instance.consumer("q").concurrency(handlers).rateLimit(limit), 0.9);
    instance.consumer("other").rateLimit(limit).start(delivery -> {});
    Time.sleep(5);

    for (int i = 0; i < 150; i++) {
      store("other", 3);
      Time.sleep(0.1);
    }

    assertThat(time.broker.messages("other")).hasSizeLessThan(30);
    assertThat(startsBetween(10, 20)).isGreaterThan(350);
  }

  @ParameterizedTest
  @CsvSource({"1, 3", "16, 3", "1, 20"})
  void batchesOfABacklog_doNotDelayAPublisherThatSharesALimitForAMinute(int handlers, int call) {
    store("q", 700);
    Instance instance = time.broker.connect();
    RateLimit limit = RateLimit.messages(300, Duration.ofMinutes(1));
    start(instance.consumer("q").concurrency(handlers).rateLimit(limit), call);
    var publisher = instance.publisher("other").rateLimit(limit).open();

    for (int i = 0; i < 120; i++) {
      double began = Time.now();
      publisher.publish(new byte[SIZE]);
      assertThat(Time.now() - began).isLessThan(0.7);
      Time.sleep(began + 1 - Time.now());
    }

    assertThat(startsBetween(60, 120)).isGreaterThan(170);
  }

  @Test
  void freeHandlersWhoseCallsGrowWithTheBatch_keepSmallBatches() {
    store("q", 400);
    time.broker
        .connect()
        .consumer("q")
        .rateLimit(RateLimit.messagesPerSecond(10))
        .handlerTimeout(Duration.ofSeconds(2))
        .startBatch(
            100,
            Duration.ofMillis(500),
            batch -> {
              record(batch);
              Time.sleep(0.25 * batch.size());
            });

    Time.sleep(45);

    assertThat(largestBatch).isLessThan(8);
    assertThat(starts).hasSize(400);
  }

  @ParameterizedTest
  @CsvSource({"1, 300, 30", "4, 600, 10", "16, 3000, 10"})
  void busyHandlersWhoseCallsGrowWithTheBatch_stayWithinTheirTimeout(
      int handlers, int perMinute, int timeout) {
    store("q", 3_000);
    time.broker
        .connect()
        .consumer("q")
        .concurrency(handlers)
        .rateLimit(RateLimit.messages(perMinute, Duration.ofMinutes(1)))
        .handlerTimeout(Duration.ofSeconds(timeout))
        .startBatch(
            100,
            MAX_WAIT,
            batch -> {
              record(batch);
              Time.sleep(0.5 * batch.size());
            });

    Time.sleep(90);

    assertThat(0.5 * largestBatch).isLessThan(timeout);
    assertThat(starts).hasSizeGreaterThan(160 * handlers);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 16})
  void callsThatBecomeQuickAgain_keepTheLimitInEachPeriod(int handlers) {
    store("q", 700);
    time.broker
        .connect()
        .consumer("q")
        .concurrency(handlers)
        .rateLimit(RateLimit.messages(45, Duration.ofSeconds(10)))
        .startBatch(
            100,
            Duration.ofMillis(500),
            batch -> {
              record(batch);
              Time.sleep(Time.now() % 50 < 25 ? 6 : 0.1);
            });

    Time.sleep(150);

    assertThat(mostWithin(9.9)).isLessThanOrEqualTo(48);
    assertThat(starts).hasSizeGreaterThan(450);
  }

  @Test
  void waitingForATurn_isNoSlowHandler() {
    store("q", 200);
    Instance instance = time.broker.connect();
    instance
        .consumer("q")
        .rateLimit(RateLimit.messages(60, Duration.ofMinutes(1)))
        .startBatch(
            50,
            Duration.ofSeconds(40),
            batch -> {
              record(batch);
              if (starts.size() == batch.size()) {
                throw new ArithmeticException();
              }
            });

    for (int i = 0; i < 60; i++) {
      Time.sleep(2);
      assertThat(instance.health().findings()).allMatch(each -> each.code().startsWith("rate-"));
    }
    assertThat(starts).hasSizeGreaterThan(80);
  }

  @ParameterizedTest
  @CsvSource({"1, false", "16, false", "16, true"})
  void failedBatches_keepTheLimit(int handlers, boolean ofBytes) {
    store("q", 1_500);
    RateLimit limit =
        ofBytes ? RateLimit.bytesPerSecond(50 * SIZE) : RateLimit.messagesPerSecond(50);
    startFailing(time.broker.connect().consumer("q").concurrency(handlers).rateLimit(limit));

    Time.sleep(20);

    assertThat(starts).hasSizeGreaterThan(900);
    assertThat(mostWithin(10)).isLessThanOrEqualTo(500 + largestBatch);
  }

  @Test
  void waitingForATurn_doesNotUseUpTheHandlerTimeout() {
    startBatchOfFourThatFails();

    Time.sleep(85);

    assertThat(starts).hasSize(8);
    assertThat(starts.get(7) - starts.get(4)).isGreaterThan(29);
    assertThat(time.broker.messages("q")).isEmpty();
    assertThat(time.broker.messages("dead")).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void waitingForATurn_holdsUpNeitherCloseNorPause(boolean closes) {
    MessageConsumer consumer = startBatchOfFourThatFails();
    Time.sleep(43);

    if (closes) {
      consumer.close();
    } else {
      assertThat(consumer.pause(Duration.ofMinutes(1))).isTrue();
    }

    assertThat(Time.now()).isLessThan(44);
    Time.sleep(20);
    assertThat(starts).hasSize(5);
    assertThat(time.broker.messages("q")).hasSize(3);
    assertThat(time.broker.messages("dead")).isEmpty();
  }

  /** The batch starts after 30 s, and its single calls follow every 10 s. */
  private MessageConsumer startBatchOfFourThatFails() {
    store("q", 4);
    return time.broker
        .connect()
        .consumer("q")
        .rateLimit(RateLimit.messages(6, Duration.ofMinutes(1)))
        .handlerTimeout(Duration.ofSeconds(2))
        .deadLetter("dead")
        .maxAttempts(1)
        .startBatch(
            4,
            Duration.ofMinutes(1),
            batch -> {
              record(batch);
              if (batch.size() > 1) {
                throw new ArithmeticException();
              }
            });
  }

  private void start(ConsumerBuilder<byte[]> builder, double callSeconds) {
    builder.startBatch(
        100,
        MAX_WAIT,
        batch -> {
          record(batch);
          Time.sleep(callSeconds);
        });
  }

  private void startFailing(ConsumerBuilder<byte[]> builder) {
    builder.startBatch(
        100,
        MAX_WAIT,
        batch -> {
          record(batch);
          throw new ArithmeticException();
        });
  }

  private void record(List<Delivery<byte[]>> batch) {
    double now = Time.now();
    batch.forEach(each -> starts.add(now));
    largestBatch = Math.max(largestBatch, batch.size());
  }

  private void store(String queue, int messages) {
    for (int i = 0; i < messages; i++) {
      time.broker.store(queue, Message.builder(new byte[SIZE]).key("k" + i % 10).build());
    }
  }

  private int startsBetween(double from, double to) {
    return (int) starts.stream().filter(at -> at >= from && at < to).count();
  }

  private int mostWithin(double seconds) {
    return starts.stream()
        .distinct()
        .mapToInt(from -> startsBetween(from, from + seconds))
        .max()
        .orElseThrow();
  }
}
