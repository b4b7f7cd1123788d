package io.floatvalve.simulation;

import static io.floatvalve.simulation.TimedService.DEAD_LETTERS;
import static io.floatvalve.simulation.TimedService.QUEUE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Event;
import io.floatvalve.Message;
import io.floatvalve.internal.MessagingSettings;
import io.floatvalve.simulation.TimedService.Handler;
import io.floatvalve.simulation.TimedService.Job;
import io.floatvalve.simulation.broker.Instance;
import io.floatvalve.simulation.broker.QueueRules;
import io.floatvalve.simulation.time.World;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The outage failures of a message use no attempts for {@code maxOutage}, and then all do. */
final class MaxOutageTest {
  private static final double MAX_OUTAGE = 120;

  @RegisterExtension final SimulatedTime time = new SimulatedTime();
  private final TimedService service = new TimedService(time.broker, 0.02, 0.02);
  private final List<Event> events = new ArrayList<>();
  private Instance instance;

  @ParameterizedTest
  @CsvSource({"none, BLOCKING", "none, NON_BLOCKING", "none, BATCH", "key, BLOCKING", "key, BATCH"})
  void outageThatFewMessagesMeet_makesNoDeadLetter(String order, Handler handler) {
    service.fails = job -> job.number % 20 == 19 && Time.now() < MAX_OUTAGE - 10;
    start(order, handler, MAX_OUTAGE);

    publish(200, 2, 200);

    assertThat(Time.within(90, () -> time.broker.messages(QUEUE).isEmpty())).isTrue();
    assertThat(service.deadLetters()).isEmpty();
    assertThat(service.jobs).allMatch(job -> job.handled && job.attempt == 1);
  }

  @ParameterizedTest
  @CsvSource({
    "none, BLOCKING",
    "none, BATCH",
    "key, BLOCKING",
    "key, NON_BLOCKING",
    "key, BATCH",
    "all, BLOCKING",
    "all, BATCH"
  })
  void badMessages_becomeDeadLettersAfterTheTime_andNoOthersDo(String order, Handler handler) {
    int bad = order.equals("all") ? 1 : 3;
    service.fails = job -> job.number < bad;
    publish(30, 1_000, 10);
    start(order, handler, MAX_OUTAGE);

    Time.sleep(MAX_OUTAGE - 1);
    assertThat(service.deadLetters()).isEmpty();

    assertThat(Time.within(70, () -> time.broker.messages(QUEUE).isEmpty())).isTrue();
    assertThat(service.deadLetters())
        .containsExactlyInAnyOrderElementsOf(service.jobs.subList(0, bad));
    assertThat(events)
        .filteredOn(each -> each.type() == Event.Type.DEAD_LETTERED)
        .first()
        .asString()
        .containsPattern("after it has waited for \\d.* since its first outage failure");
  }

  /** A pool of connections waits for 30 seconds before it throws. */
  @Test
  void callsThatFailSlowly_areNotLoggedAsSucceeding() {
    var consumer =
        time.broker
            .connect(MessagingSettings.DEFAULTS.plusListener(events::add))
            .consumer(QUEUE)
            .backOffOn(RejectedExecutionException.class);
    publish(100, 1_000, 1);
    consumer.start(
        delivery -> {
          Time.sleep(30);
          throw new RejectedExecutionException();
        });

    Time.sleep(90);

    assertThat(events)
        .filteredOn(each -> each.type() == Event.Type.BACK_OFF_ENDED)
        .isNotEmpty()
        .noneMatch(each -> each.toString().contains("succeeds"));
  }

  @ParameterizedTest
  @EnumSource
  void withoutTheSetting_aMessageWaitsForADay_howeverManyOthersSucceed(Handler handler) {
    service.fails = job -> job.number == 30;
    start("none", handler, 0);
    publish(1_000, 2, 100);
    assertThat(service.deadLetters()).isEmpty();

    service.fails = job -> true;
    publish(60, 2, 100);

    assertThat(instance.explain()).containsPattern("maxOutage .* ends in 24 h");
  }

  @ParameterizedTest
  @CsvSource({"true, true", "true, false", "false, true", "false, false"})
  void orderedConsumerThatGivesMessagesUp_doesNotStartWithoutTheSetting(
      boolean byKey, boolean discards) {
    var builder = time.broker.connect().consumer(QUEUE).backOffOn(RejectedExecutionException.class);
    var ordered = byKey ? builder.orderedBy(Message::key) : builder.ordered();
    var givingUp = discards ? ordered.discardFailed() : ordered.deadLetter(DEAD_LETTERS);

    assertThatThrownBy(() -> givingUp.start(delivery -> {}))
        .isInstanceOf(IllegalStateException.class)
        .hasMessageContainingAll("needs maxOutage", "blocks the messages behind it")
        .hasMessageNotContaining("floatvalve.");
  }

  @ParameterizedTest
  @ValueSource(strings = {"none", "key"})
  void growingDelayOfABadMessage_endsWithItsTime(String order) {
    service.fails = job -> job.number == 30;
    start(order, Handler.BLOCKING, 600);
    publish(100, 10, 100);

    assertThat(Time.within(900, () -> !service.deadLetters().isEmpty())).isTrue();
    assertThat(Time.now() - service.jobs.get(30).started).isBetween(600.0, 610.0);
  }

  /** With batches, it has also shared the failed call of the bad message. */
  @ParameterizedTest
  @CsvSource({"key, BLOCKING", "key, BATCH", "all, BATCH"})
  void messageThatWaitedBehindABadOne_stillHasItsWholeTime(String order, Handler handler) {
    service.fails = job -> job.number == 0 || Time.now() < 2 * MAX_OUTAGE - 10;
    publish(3, 1_000, 1);
    start(order, handler, MAX_OUTAGE);

    assertThat(Time.within(3 * MAX_OUTAGE, () -> time.broker.messages(QUEUE).isEmpty())).isTrue();

    assertThat(service.deadLetters()).containsExactly(service.jobs.get(0));
  }

  @Test
  void messagesThatWereOnlyHandedOver_stillHaveTheirWholeTime() {
    service.fails = job -> true;
    publish(300, 1_000, 300);
    start("none", Handler.BLOCKING, MAX_OUTAGE);
    start("none", Handler.BLOCKING, MAX_OUTAGE);

    while (Time.now() < 3 * MAX_OUTAGE) {
      Time.sleep(1);
      for (Job each : service.deadLetters()) {
        assertThat(Time.now() - each.started).isGreaterThan(MAX_OUTAGE);
      }
    }
    assertThat(service.jobs).anyMatch(each -> each.started > MAX_OUTAGE);
  }

  @ParameterizedTest
  @CsvSource({"none, 120", "all, 200"})
  void restart_beginsTheTimeAnew_onlyForARetryInMemory(String order, double end) {
    service.fails = job -> true;
    service.publish(0);
    start(order, Handler.BLOCKING, MAX_OUTAGE);
    Time.sleep(80);

    instance.close();
    start(order, Handler.BLOCKING, MAX_OUTAGE);

    assertThat(Time.within(200, () -> !service.deadLetters().isEmpty())).isTrue();
    assertThat(Time.now()).isBetween(end, end + 10);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2})
  void timeThatIsLongerThanTheConsumerTimeout_stillEnds(int instances) {
    service.fails = job -> job.number == 0;
    publish(3, 1_000, 1);
    for (int i = 0; i < instances; i++) {
      start("all", Handler.BLOCKING, 2.5 * MAX_OUTAGE, MAX_OUTAGE);
    }

    assertThat(Time.within(5 * MAX_OUTAGE, () -> time.broker.messages(QUEUE).isEmpty())).isTrue();

    assertThat(Time.now()).isGreaterThan(2.5 * MAX_OUTAGE);
    assertThat(time.broker.consumerTimeouts()).isGreaterThan(1);
    assertThat(service.deadLetters()).containsExactly(service.jobs.get(0));
  }

  @ParameterizedTest
  @CsvSource({
    "all, 600, backing-off, shorten maxOutage",
    "all, 600, backing-off, ends in 8 min",
    "key, 600, waiting-for-retry, shorten maxOutage",
    "key, 600, waiting-for-retry, ends in 8 min"
  })
  void findingAboutABlockedKey_advisesTheSetting_orSaysWhenItsTimeEnds(
      String order, double maxOutage, String code, String text) {
    service.fails = job -> job.number < 3;
    start(order, Handler.BLOCKING, maxOutage);

    publish(200, 2, 10);

    assertThat(instance.health().findings())
        .filteredOn(each -> each.code().equals(code))
        .singleElement()
        .asString()
        .contains(text);
  }

  @Test
  void consumerWithoutDeadLetters_goesOnSoonAfterALongerOutage() {
    service.fails = job -> Time.now() < 40;
    publish(3, 1_000, 1);
    var builder = time.broker.connect().consumer(QUEUE).ordered().maxOutage(Duration.ofSeconds(5));
    service.start(builder.backOffOn(RejectedExecutionException.class), Handler.BLOCKING);

    Time.sleep(48);

    assertThat(service.jobs).allMatch(job -> job.handled && job.attempt == 1);
  }

  /** Such messages pile up, and would take the place of good ones if they came every 30 s. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void consumerWithoutDeadLetters_retriesABadMessageLessAndLessOften(boolean hasMaxOutage) {
    List<Double> calls = new ArrayList<>();
    service.fails = job -> job.number == 0 && calls.add(Time.now());
    var builder = time.broker.connect().consumer(QUEUE).backOffOn(RejectedExecutionException.class);
    service.start(
        hasMaxOutage ? builder.maxOutage(Duration.ofMinutes(1)) : builder, Handler.BLOCKING);

    publish(1_000, 2, 10);

    assertThat(calls).filteredOn(at -> at > 200).as("the last retry delay is 5 min").hasSize(1);
    assertThat(service.jobs.get(0).attempt).isOne();
  }

  /** With one handler, 2,000 messages that came every 30 s would need more than all its time. */
  @Tag("slow")
  @ParameterizedTest
  @ValueSource(ints = {1, 16})
  void consumerWithoutDeadLetters_keepsGoodMessagesFlowing_besideThousandsOfBadOnes(int handlers) {
    service.fails = job -> job.number % 10 == 9;
    var builder = time.broker.connect().consumer(QUEUE).backOffOn(RejectedExecutionException.class);
    service.start(builder.concurrency(handlers), Handler.BLOCKING);

    publish(20_000, 15, 1_000);
    Time.sleep(900);
    service.calls = 0;
    publish(300, 0.5, 1_000);

    assertThat(service.calls).as("calls in ten minutes").isLessThan(300 + 2 * 2_000 + 300);
    List<Job> good = service.jobs.stream().filter(service.fails.negate()).toList();
    assertThat(good).allMatch(job -> job.handled);
    assertThat(good.subList(1_000, good.size())).allMatch(job -> job.delay() < 5);
  }

  @Test
  void findingAboutBadMessagesOfDifferentKeys_namesTheSetting() {
    service.fails = job -> job.number % 20 == 0;
    start("key", Handler.BLOCKING, MAX_OUTAGE);

    publish(200, 20, 200);
    Time.sleep(20);

    assertThat(instance.health().findings())
        .filteredOn(each -> each.code().equals("waiting-for-retry"))
        .singleElement()
        .asString()
        .contains("10 messages waiting for a retry", "maxOutage");
  }

  /** The calls that a crash of the database interrupts have other errors than the later ones. */
  @Test
  void otherErrorsAtTheStartOfAnOutage_doNotAdviseBackOffOn() {
    AtomicInteger calls = new AtomicInteger();
    instance = time.broker.connect(MessagingSettings.DEFAULTS);
    instance
        .consumer(QUEUE)
        .backOffOn(RejectedExecutionException.class)
        .start(
            delivery -> {
              throw calls.incrementAndGet() <= 4
                  ? new IllegalStateException()
                  : new RejectedExecutionException();
            });

    publish(300, 10, 1);

    assertThat(instance.health().findings())
        .map(each -> each.code())
        .contains("backing-off")
        .doesNotContain("handlers-failing");
  }

  @Test
  void findingAfterTheTime_doesNotAdviseBackOffOn() {
    service.fails = job -> true;
    start("all", Handler.BLOCKING, 5);

    publish(50, 1, 1);

    assertThat(instance.health().findings())
        .filteredOn(each -> each.code().equals("handlers-failing"))
        .singleElement()
        .asString()
        .contains("the maxOutage of these messages has ended");
  }

  @Test
  void badMessageWhoseBatchesAskForAPause_doesNotBlockItsKeyForGood() {
    IntConsumer store =
        i -> time.broker.store(QUEUE, Message.builder(new byte[i]).key("k" + i % 10).build());
    IntStream.range(0, 200).forEach(store);
    time.broker
        .connect()
        .consumer(QUEUE)
        .orderedBy(Message::key)
        .deadLetter(DEAD_LETTERS)
        .backOffOn(RejectedExecutionException.class)
        .maxOutage(Duration.ofSeconds(10))
        .maxAttempts(2)
        .startBatch(
            10,
            Duration.ofMillis(100),
            batch -> {
              for (var each : batch) {
                if (each.value().length == 3) {
                  each.retryAfter(Duration.ofSeconds(1));
                  throw new RejectedExecutionException();
                }
              }
            });

    for (int i = 200; i < 450; i++) {
      store.accept(i);
      Time.sleep(0.2);
    }

    assertThat(time.broker.messages(DEAD_LETTERS)).hasSize(1);
  }

  @Test
  void timeThatIsNotPositive_orHasNoBackOffOn_throws() {
    var builder = time.broker.connect().consumer(QUEUE);

    assertThatThrownBy(() -> builder.maxOutage(Duration.ZERO)).hasMessageContaining("maxOutage");
    assertThatThrownBy(() -> builder.maxOutage(Duration.ofSeconds(-1)))
        .hasMessageContaining("maxOutage");
    assertThatThrownBy(() -> builder.maxOutage(Duration.ofMinutes(1)).start(delivery -> {}))
        .hasMessageContaining("maxOutage needs backOffOn");
  }

  private void start(String order, Handler handler, double maxOutage) {
    start(order, handler, maxOutage, QueueRules.DEFAULT_TIMEOUT);
  }

  /** One attempt is all that a message has, so each failure that counts makes a dead letter. */
  private void start(String order, Handler handler, double maxOutage, double consumerTimeout) {
    boolean ordered = !order.equals("none");
    World.wakeLate("floatvalve-consumers", RandomNight.LATE_TICKS);
    time.broker.rules(new QueueRules(consumerTimeout, QueueRules.NO_LIMIT, ordered, !ordered));
    instance = time.broker.connect(MessagingSettings.DEFAULTS.plusListener(events::add));
    ConsumerBuilder<byte[]> builder = instance.consumer(QUEUE).deadLetter(DEAD_LETTERS);
    builder.maxAttempts(1).backOffOn(RejectedExecutionException.class);
    if (maxOutage > 0) {
      builder.maxOutage(Time.seconds(maxOutage));
    }
    switch (order) {
      case "key" -> builder.orderedBy(Message::key);
      case "all" -> builder.ordered();
      default -> {}
    }
    service.start(builder, handler);
  }

  private void publish(int messages, double perSecond, int keys) {
    for (int i = 0; i < messages; i++) {
      service.publish(i % keys);
      Time.sleep(1 / perSecond);
    }
  }
}
