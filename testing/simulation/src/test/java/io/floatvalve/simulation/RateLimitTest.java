package io.floatvalve.simulation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Event;
import io.floatvalve.Health;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.Metric;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PullConsumer;
import io.floatvalve.RateLimit;
import io.floatvalve.internal.MessagingSettings;
import io.floatvalve.simulation.broker.Instance;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** When the application's own rate limits let messages start, and what health says meanwhile. */
@Tag("slow")
final class RateLimitTest {
  private static final Duration MINUTE = Duration.ofMinutes(1);
  private static final Duration HOUR = Duration.ofHours(1);

  @RegisterExtension final SimulatedTime time = new SimulatedTime();

  private final List<Double> starts = new CopyOnWriteArrayList<>();
  private final Set<Event.Type> events = ConcurrentHashMap.newKeySet();
  private volatile boolean done;

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 5, 10, 49, 51, 100})
  void burstAfterAPause_neverExceedsTheLimit(int perSecond) {
    Instance instance = connect();
    instance.consumer("q").rateLimit(RateLimit.messagesPerSecond(perSecond)).start(this::handle);

    for (int burst = 0; burst < 6; burst++) {
      store(2 * perSecond);
      Time.sleep(4.157);
    }

    assertThat(starts).hasSize(12 * perSecond);
    assertThat(mostWithin(0.95)).isLessThanOrEqualTo(perSecond);
  }

  @Test
  void messageThatIsPulledLate_stillKeepsTheNextAtADistance() throws InterruptedException {
    store(20);
    var consumer = connect().consumer("q").rateLimit(RateLimit.messagesPerSecond(1)).pull();

    for (int round = 0; round < 8; round++) {
      Delivery<byte[]> next;
      while ((next = consumer.poll(Duration.ofMillis(200))) != null) {
        handle(next);
        next.ack();
      }
      Time.sleep(1.7);
    }

    assertThat(starts).hasSize(8);
    assertThat(mostWithin(0.95)).isEqualTo(1);
  }

  @Test
  void consumersThatShareALimit_doNotStartTogetherAfterAPause() {
    store(1_000);
    Instance instance = connect();
    var limit = RateLimit.messages(12, MINUTE);
    var consumers =
        Stream.generate(() -> instance.consumer("q").rateLimit(limit).start(this::handle))
            .limit(8)
            .toList();
    Time.sleep(22);

    consumers.forEach(each -> each.pause(MINUTE));
    Time.sleep(60);
    starts.clear();
    consumers.forEach(MessageConsumer::resume);
    Time.sleep(58);

    assertThat(starts).hasSize(12);
    assertThat(mostWithin(4.9)).isEqualTo(1);
  }

  @ParameterizedTest
  @ValueSource(ints = {4, 10})
  void consumersThatShareTwoLimits_reachTheLowerOne(int consumers) {
    store(1_000);
    Instance instance = connect();
    RateLimit[] limits = {RateLimit.messages(100, MINUTE), RateLimit.messagesPerSecond(2)};

    for (int i = 0; i < consumers; i++) {
      instance.consumer("q").rateLimit(limits).start(this::handle);
    }
    Time.sleep(119.9);

    assertThat(starts.size()).isBetween(198, 200);
    assertThat(mostWithin(0.95)).isEqualTo(2);
  }

  @ParameterizedTest
  @ValueSource(strings = {"consumers", "publishers", "bytes"})
  void usersWithLowLimitsOfTheirOwn_keepTheLimitThatTheyShare(String kind) {
    Instance instance = connect();
    var shared = RateLimit.messagesPerSecond(2);
    for (int i = 0; i < 12; i++) {
      var own =
          kind.equals("bytes") ? RateLimit.bytesPerSecond(100) : RateLimit.messages(6, MINUTE);
      if (kind.equals("consumers")) {
        instance.consumer("q").rateLimit(shared, own).start(this::handle);
        continue;
      }
      var publisher = instance.publisher("q").rateLimit(shared, own).timeout(HOUR).open();
      for (int message = 0; message < 5; message++) {
        var unused = publisher.publishAsync(new byte[1_000]).thenRun(() -> starts.add(Time.now()));
      }
    }
    store(60);

    Time.sleep(60);

    assertThat(starts).hasSizeGreaterThanOrEqualTo(48);
    assertThat(mostWithin(0.95)).isLessThanOrEqualTo(2);
  }

  @Test
  void slowPullerOfASharedLimit_stillGetsMessages() throws InterruptedException {
    store(1_000);
    Instance instance = connect();
    var limit = RateLimit.messagesPerSecond(1);
    instance.consumer("q").rateLimit(limit).start(delivery -> {});
    var consumer = instance.consumer("q").rateLimit(limit).pull();

    for (int round = 0; round < 12; round++) {
      Time.sleep(10);
      Delivery<byte[]> next = consumer.poll(Duration.ofMillis(100));
      if (next != null) {
        handle(next);
        next.ack();
      }
    }

    assertThat(starts).hasSizeGreaterThanOrEqualTo(3);
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 10})
  void useOfTheLimit_countsCalls_andTheBusiestSecondCountsArrivals(int perSecond) {
    Instance instance = connect();
    instance.consumer("q").rateLimit(RateLimit.messagesPerSecond(perSecond)).start(this::handle);

    store(3 * perSecond);
    Time.sleep(5);

    assertThat(metric(instance, "rate.limit.used.ratio")).isEqualTo(1);
    assertThat(metric(instance, "busiest.second.messages")).isGreaterThan(perSecond);
    assertThat(instance.health().findings())
        .map(Health.Finding::problem)
        .singleElement()
        .asString()
        .contains("the busiest second used 100 %");
  }

  @Test
  void limitOfOneMessage_isNearOnlyIfMostOfItsPeriodsAreUsed() {
    Instance instance = connect();
    instance.consumer("q").rateLimit(RateLimit.messagesPerSecond(1)).start(this::handle);

    store(3);
    Time.sleep(5);
    assertThat(metric(instance, "rate.limit.used.ratio")).isEqualTo(3 / 60.0);
    assertThat(instance.health().findings()).isEmpty();
    assertThat(events).doesNotContain(Event.Type.RATE_LIMIT_NEAR);

    store(100);
    Time.sleep(70);
    assertThat(instance.explain()).contains("the last 60 s used 100 %");
    assertThat(events).contains(Event.Type.RATE_LIMIT_NEAR);
  }

  @Test
  void limitForAMinute_isComparedWithTheLastMinute() {
    Instance instance = connect();
    instance.consumer("q").rateLimit(RateLimit.messages(40, MINUTE)).start(this::handle);

    store(10);
    Time.sleep(20);
    assertThat(metric(instance, "rate.limit.used.ratio")).isEqualTo(0.25);
    assertThat(instance.health().findings()).isEmpty();
    assertThat(events).doesNotContain(Event.Type.RATE_LIMIT_NEAR);

    store(50);
    Time.sleep(70);
    assertThat(instance.explain()).contains("the last 60 s used 100 %");
    assertThat(events).contains(Event.Type.RATE_LIMIT_NEAR);

    Time.sleep(30);
    assertThat(instance.health().findings()).isEmpty();
  }

  @Test
  void limitForEachPartition_isComparedWithTheBusiestPartition() {
    time.broker.partitions(4);
    Instance instance = connect();
    var limit = RateLimit.messages(40, MINUTE).perPartition();

    instance
        .publisher("q")
        .rateLimit(limit)
        .open()
        .publishAll(Collections.nCopies(40, new byte[1]));

    assertThat(Time.now()).isCloseTo(13.5, within(0.5));
    assertThat(metric(instance, "rate.limit.used.ratio")).isEqualTo(0.25);
  }

  @ParameterizedTest
  @CsvSource({
    "plain, 2400, 0.2", "plain, 1000, 10", "plain, 100, 0.2", "ordered, 100, 0.2",
    "oneKey, 2400, 0.2", "oneKey, 100, 0.2", "batch, 1000, 0.2", "batch, 100, 0.2",
    "pull, 100, 0.2"
  })
  void consumerBehindABacklog_keepsItsRate_holdsFewMessages_andHasNoFalseFinding(
      String kind, int perHour, double callSeconds) {
    int messages = 12;
    double interval = 3_600.0 / perHour;
    store(1_000);
    Instance instance = connect();
    start(instance.consumer("q").rateLimit(RateLimit.messages(perHour, HOUR)), kind, callSeconds);

    while (Time.now() < (messages - 0.1) * interval) {
      Time.sleep(1);
      assertThat(instance.health().findings()).as("after %s s", Time.now()).isEmpty();
      assertThat(metric(instance, "waiting") * interval).isLessThan(300);
    }

    assertThat(starts.size())
        .isBetween(kind.equals("batch") ? messages - 3 : messages, messages + 1);
    assertThat(events).doesNotContain(Event.Type.STALLED);
    done = true;
    Time.sleep(2);
  }

  private void start(ConsumerBuilder<byte[]> builder, String kind, double callSeconds) {
    switch (kind) {
      case "ordered" -> builder.ordered();
      case "oneKey" -> builder.orderedBy(message -> "key");
      default -> {}
    }
    switch (kind) {
      case "batch" ->
          builder.startBatch(100, Duration.ofSeconds(8), batch -> batch.forEach(this::handle));
      case "pull" -> {
        var consumer = builder.pull();
        var unused = Time.inBackground(() -> pullUntilDone(consumer));
      }
      default ->
          builder.start(
              delivery -> {
                handle(delivery);
                Time.sleep(callSeconds);
              });
    }
  }

  private void pullUntilDone(PullConsumer<byte[]> consumer) {
    try {
      while (!done) {
        Delivery<byte[]> next = consumer.poll(Duration.ofSeconds(1));
        if (next != null) {
          handle(next);
          next.ack();
        }
      }
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }

  @Test
  void callsOfManyMinutes_stillReachTheLimit() {
    store(100);

    start(connect().consumer("q").rateLimit(RateLimit.messages(1, MINUTE)), "plain", 400);
    Time.sleep(590);

    assertThat(starts).hasSize(10);
    time.broker.close();
    Time.sleep(400);
  }

  @Test
  void hungKey_doesNotStopOtherKeys_andIsReported() {
    for (int i = 0; i < 30; i++) {
      time.broker.store("q", Message.builder(new byte[1]).key(i < 20 ? "hung" : "k" + i).build());
    }
    Instance instance = connect();

    instance
        .consumer("q")
        .orderedBy(Message::key)
        .rateLimit(RateLimit.messages(6, MINUTE))
        .start(
            delivery -> {
              handle(delivery);
              Time.sleep(starts.size() == 1 ? 150 : 0.1);
            });
    Time.sleep(45);
    assertThat(instance.health().findings()).map(Health.Finding::code).contains("handler-slow");
    Time.sleep(65);

    assertThat(starts).hasSize(11);
  }

  @ParameterizedTest
  @ValueSource(ints = {60, 20})
  void failingKey_isNoReasonForIdleHandlers_whileOtherKeysUseUpTheLimit(int perMinute) {
    for (int i = 0; i < 1_000; i++) {
      time.broker.store("q", Message.builder(new byte[1]).key("k" + i % 3).build());
    }
    Instance instance = connect();

    instance
        .consumer("q")
        .orderedBy(Message::key)
        .rateLimit(RateLimit.messages(perMinute, MINUTE))
        .start(
            delivery -> {
              handle(delivery);
              if ("k0".equals(delivery.message().key())) {
                throw new ArithmeticException();
              }
            });

    while (Time.now() < 240) {
      Time.sleep(0.7);
      assertThat(instance.health().findings())
          .as("after %s s", Time.now())
          .map(Health.Finding::code)
          .doesNotContain("handlers-idle");
    }
    assertThat(starts).hasSizeGreaterThanOrEqualTo(4 * perMinute - 2);
  }

  @ParameterizedTest
  @CsvSource({"1, 2, 2", "2, 5, 1"})
  void fewSlowKeys_areReported_ifTheyStayFarBelowTheLimit(int keys, int seconds, int perSecond) {
    for (int i = 0; i < 200; i++) {
      time.broker.store("q", Message.builder(new byte[1]).key("k" + i % keys).build());
    }
    Instance instance = connect();

    instance
        .consumer("q")
        .orderedBy(Message::key)
        .rateLimit(RateLimit.messagesPerSecond(perSecond))
        .start(delivery -> Time.sleep(seconds));
    Time.sleep(20);

    while (Time.now() < 60) {
      time.broker.store("q", Message.builder(new byte[1]).key("k0").build());
      Time.sleep(0.3);
      assertThat(instance.health().findings())
          .as("after %s s", Time.now())
          .map(Health.Finding::code)
          .contains("handlers-idle");
    }
  }

  @Test
  void failingHandler_isReported_althoughMinutesLieBetweenItsCalls() {
    store(10);
    Instance instance = connect();

    instance
        .consumer("q")
        .rateLimit(RateLimit.messages(20, HOUR))
        .start(
            delivery -> {
              throw new ArithmeticException();
            });
    Time.sleep(500);

    assertThat(instance.health().findings()).map(Health.Finding::code).contains("handlers-failing");
  }

  @Test
  void publisherThatWaitsForItsLimit_isNotStalled() {
    Instance instance = connect();
    var publisher =
        instance.publisher("q").rateLimit(RateLimit.messages(60, HOUR)).timeout(HOUR).open();
    for (int i = 0; i < 5; i++) {
      var unused = publisher.publishAsync(new byte[1]);
    }

    while (Time.now() < 200) {
      Time.sleep(0.7);
      assertThat(instance.health().findings()).as("after %s s", Time.now()).isEmpty();
    }

    assertThat(time.broker.messages("q")).hasSize(4);
    assertThat(events).doesNotContain(Event.Type.STALLED);
  }

  @Test
  void messagesThatTimeOut_leaveTheirTurnToLaterOnes() {
    var publisher =
        connect()
            .publisher("q")
            .rateLimit(RateLimit.messages(1, MINUTE))
            .timeout(Duration.ofSeconds(7))
            .open();

    while (Time.now() < 200) {
      PublishOutcome unused = publisher.publishAsync(new byte[1]).join();
    }

    assertThat(time.broker.messages("q")).hasSize(4);
  }

  @Test
  void limitTooLowForTheDefaults_throwsWithTheSettingThatHelps() {
    Instance instance = connect();
    var consumer = instance.consumer("q").rateLimit(RateLimit.messages(10, HOUR));
    var publisher = instance.publisher("q").rateLimit(RateLimit.messages(3, MINUTE));

    assertThatThrownBy(() -> consumer.start(this::handle))
        .hasMessageContainingAll("one message every 6 min", "Set prefetch(1)");
    assertThatThrownBy(publisher::open)
        .hasMessageContainingAll("one message every 20 s", "Set a timeout");

    consumer.prefetch(1).start(this::handle);
    publisher.timeout(MINUTE).open().publish(new byte[1]);
    assertThat(Time.within(1, () -> starts.size() == 1)).isTrue();
  }

  private Instance connect() {
    return time.broker.connect(
        MessagingSettings.DEFAULTS.plusListener(event -> events.add(event.type())));
  }

  private void store(int messages) {
    for (int i = 0; i < messages; i++) {
      time.broker.store("q", Message.of(new byte[1]));
    }
  }

  private void handle(Delivery<byte[]> unused) {
    starts.add(Time.now());
  }

  private long mostWithin(double seconds) {
    return starts.stream()
        .mapToLong(from -> starts.stream().filter(at -> at >= from && at <= from + seconds).count())
        .max()
        .orElseThrow();
  }

  private static double metric(Instance instance, String suffix) {
    return instance.metrics().stream()
        .filter(each -> each.name().matches("floatvalve[.](consumer|publisher)[.]" + suffix))
        .mapToDouble(Metric::value)
        .findFirst()
        .orElseThrow();
  }
}
