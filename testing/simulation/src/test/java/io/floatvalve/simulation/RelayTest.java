package io.floatvalve.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Event;
import io.floatvalve.Health;
import io.floatvalve.Interceptor;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.Messaging;
import io.floatvalve.Metric;
import io.floatvalve.PublishException;
import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import io.floatvalve.PublisherBuilder;
import io.floatvalve.RateLimit;
import io.floatvalve.internal.MessagingSettings;
import io.floatvalve.simulation.broker.Instance;
import io.floatvalve.simulation.broker.QueueRules;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Handlers pass their messages on, to an output that has a connection of its own. */
@SuppressWarnings("FutureReturnValueIgnored") // the consumer looks after these futures
final class RelayTest {
  @RegisterExtension final SimulatedTime time = new SimulatedTime();

  private final List<Event> events = new CopyOnWriteArrayList<>();
  private final AtomicInteger calls = new AtomicInteger();
  private MessagingSettings settings = MessagingSettings.DEFAULTS.plusListener(events::add);
  private Instance input;
  private Instance output;

  enum Form {
    PLAIN,
    BACKING_OFF,
    BATCH,
    NON_BLOCKING,
    ORDERED
  }

  private ConsumerBuilder<byte[]> consumerOf(int messages) {
    for (int i = 0; i < messages; i++) {
      time.broker.store("in", Message.of(new byte[1]));
    }
    input = time.broker.connect(settings);
    return input.consumer("in");
  }

  private PublisherBuilder<byte[]> output() {
    output = time.broker.connect();
    return output.publisher("out");
  }

  private MessageConsumer relay(Form form, ConsumerBuilder<byte[]> in, Publisher<byte[]> out) {
    return switch (form) {
      case PLAIN -> in.start(each -> pass(each, out));
      case BACKING_OFF -> relay(Form.PLAIN, in.backOffOn(PublishException.class), out);
      case ORDERED -> relay(Form.PLAIN, in.concurrency(1).ordered(), out);
      case BATCH ->
          in.startBatch(5, Duration.ofMillis(10), all -> all.forEach(each -> pass(each, out)));
      case NON_BLOCKING ->
          in.startNonBlocking(
              each -> {
                pass(each, out);
                return CompletableFuture.completedFuture(null);
              });
    };
  }

  private void pass(Delivery<byte[]> delivery, Publisher<byte[]> out) {
    calls.incrementAndGet();
    out.publishAsync(delivery.value());
  }

  private int stored(String queue) {
    return time.broker.messages(queue).size();
  }

  private List<Event> events(Event.Type type) {
    return events.stream().filter(each -> each.type() == type).toList();
  }

  private static List<String> findings(Messaging messaging) {
    return messaging.health().findings().stream().map(Health.Finding::code).toList();
  }

  @ParameterizedTest
  @EnumSource(names = "ORDERED", mode = EnumSource.Mode.EXCLUDE)
  void lateConfirms_occupyNoHandler_andDelayTheAcknowledgement(Form form) {
    time.broker.delayConfirms(1);
    relay(form, consumerOf(50).concurrency(1), output().open());

    Time.sleep(0.9);
    assertThat(calls).hasValue(50);
    assertThat(stored("in")).isEqualTo(50);
    assertThat(Time.within(10, () -> stored("in") == 0)).isTrue();
    assertThat(stored("out")).isEqualTo(50);
  }

  @Test
  void nextMessageOfAnOrderedConsumer_waitsForTheConfirm() {
    time.broker.delayConfirms(1);
    relay(Form.ORDERED, consumerOf(100), output().open());

    Time.sleep(2.5);

    assertThat(calls).hasValue(3);
    assertThat(stored("in")).isEqualTo(98);
  }

  @ParameterizedTest
  @EnumSource
  void silentOutput_stopsTheConsumerAtItsCeiling_andIsTheOnlyFinding(Form form) {
    Publisher<byte[]> out = output().open();
    output.network.stall(20);
    relay(form, consumerOf(2_000).handlerTimeout(Duration.ofSeconds(1)), out);

    for (int second = 3; second < 20; second += 4) {
      Time.sleep(second - Time.now());
      assertThat(findings(input)).containsExactly("publishes-waiting");
    }
    assertThat(input.health().findings().get(0).problem()).contains("publisher 'out'");
    assertThat(calls.get()).isBetween(1, 256 + 16 * 5);
    assertThat(stored("in")).isEqualTo(2_000);

    assertThat(Time.within(60, () -> stored("in") == 0)).isTrue();
    assertThat(calls).hasValue(2_000);
    assertThat(events(Event.Type.HANDLER_FAILED)).isEmpty();
    assertThat(findings(input)).isEmpty();
  }

  @Test
  void longAlarm_isNotBlamedOnTheMemoryLimit() {
    time.broker.delayConfirms(100);
    relay(Form.PLAIN, consumerOf(5_000), output().open());

    for (int second = 5; second < 100; second += 10) {
      Time.sleep(second - Time.now());
      assertThat(findings(input)).isNotEmpty().doesNotContain("handlers-idle");
    }
  }

  @Test
  void distantOutput_causesNoFinding_andTheCeilingGrows() {
    time.broker.delayConfirms(0.5);
    relay(Form.PLAIN, consumerOf(20_000), output().open());

    while (stored("in") > 0 && Time.now() < 35) {
      assertThat(findings(input)).isEmpty();
      Time.sleep(0.5);
    }

    assertThat(stored("in"))
        .as("left after 35 s, in which a ceiling of 256 lets 17,920 pass")
        .isZero();
  }

  @Test
  void outputThatIsTheBottleneck_isTheOnlyFinding() {
    time.broker.setSpeed(100);
    relay(Form.PLAIN, consumerOf(10_000), output().open());

    for (int second = 5; second < 80; second += 5) {
      Time.sleep(second - Time.now());
      assertThat(findings(input)).containsExactly("publishes-waiting");
    }

    assertThat(Time.within(30, () -> stored("in") == 0)).isTrue();
    assertThat(calls).hasValue(10_000);
  }

  @Test
  void slowOutput_leavesTheBacklogToOtherInstances() {
    var limit = RateLimit.messagesPerSecond(300);
    relay(Form.PLAIN, consumerOf(30_000), output().rateLimit(limit).open());

    for (int second = 20; second < 80; second += 2) {
      Time.sleep(second - Time.now());
      assertThat(metric("consumer.waiting")).as("messages not started").isBetween(1.0, 600.0);
    }
  }

  @Test
  void steadyTraffic_isNotHeldUpByConfirmsOfSeveralSeconds() {
    time.broker.delayConfirms(4);
    relay(Form.PLAIN, consumerOf(0), output().open());

    for (int i = 0; i < 12_000; i++) {
      time.broker.store("in", Message.of(new byte[1]));
      Time.sleep(0.005);
    }

    assertThat(calls.get()).as("started after a minute").isGreaterThan(11_900);
  }

  private double metric(String name) {
    return input.metrics().stream()
        .filter(each -> each.name().endsWith(name))
        .mapToDouble(Metric::value)
        .sum();
  }

  @ParameterizedTest
  @EnumSource
  void close_waitsForTheConfirms_soNothingComesTwice(Form form) {
    time.broker.delayConfirms(2);
    MessageConsumer relay = relay(form, consumerOf(1_000), output().open());
    Time.sleep(0.5);

    relay.close();

    assertThat(stored("out")).isPositive().isEqualTo(calls.get());
    assertThat(stored("in")).isEqualTo(1_000 - calls.get());
  }

  @Test
  void close_withoutConfirms_acknowledgesNothing() {
    Publisher<byte[]> out = output().open();
    output.network.stall(100);
    MessageConsumer relay = relay(Form.PLAIN, consumerOf(10), out);
    Time.sleep(0.5);

    relay.close();

    Time.sleep(60);
    assertThat(stored("in")).isEqualTo(10);
  }

  @Test
  void pause_waitsForTheConfirms() {
    time.broker.delayConfirms(2);
    MessageConsumer relay = relay(Form.PLAIN, consumerOf(10), output().open());
    Time.sleep(0.5);

    assertThat(relay.pause(Duration.ofSeconds(1))).isFalse();
    assertThat(relay.pause(Duration.ofSeconds(1))).isTrue();
  }

  @Test
  void redelivery_waitsForThePublishesOfItsEarlierCall() {
    Publisher<byte[]> out = output().open();
    output.network.stall(20);
    relay(Form.PLAIN, consumerOf(1), out);
    Time.sleep(1);

    input.network.cut(1);

    Time.sleep(15);
    assertThat(calls).hasValue(1);
    assertThat(stored("in")).isOne();
    assertThat(Time.within(30, () -> stored("in") == 0)).isTrue();
  }

  @ParameterizedTest
  @EnumSource(names = {"PLAIN", "BATCH", "NON_BLOCKING"})
  void nackedPublish_isAnOutageFailure_ifBackOffOnMatches(Form form) {
    time.broker.setFull(true);
    var in = consumerOf(500).backOffOn(PublishException.class).maxAttempts(1).deadLetter("dead");
    relay(form, in.maxOutage(Duration.ofHours(1)), output().open());
    Time.sleep(30);
    int before = calls.get();
    Time.sleep(60);

    assertThat(findings(input)).contains("backing-off");
    assertThat(calls.get() - before).as("calls in a minute").isLessThan(30);
    time.broker.setFull(false);
    assertThat(Time.within(60, () -> stored("out") == 500)).isTrue();
    assertThat(stored("dead")).isZero();
  }

  @ParameterizedTest
  @EnumSource(names = "BACKING_OFF", mode = EnumSource.Mode.EXCLUDE)
  void nackedPublish_isNotRetried_ifNoRetryOnMatches(Form form) {
    time.broker.setFull(true);
    var in = consumerOf(10).noRetryOn(PublishException.class).deadLetter("dead");

    relay(form, in, output().open());

    assertThat(Time.within(0.9, () -> events(Event.Type.DEAD_LETTERED).size() == 10)).isTrue();
    assertThat(events(Event.Type.DEAD_LETTERED))
        .allMatch(each -> each.cause() instanceof PublishException)
        .allMatch(each -> each.text().contains("bestEffort(true)"));
  }

  @ParameterizedTest
  @EnumSource
  void slowCallbacksOfOtherCode_doNotHoldUpTheConsumer(Form form) {
    Publisher<byte[]> out = output().open();
    for (int i = 0; i < 3_000; i++) {
      out.publishAsync(new byte[1]).thenRun(() -> Time.sleep(0.005));
    }

    relay(form, consumerOf(500), out);

    assertThat(Time.within(5, () -> stored("in") == 0)).isTrue();
    Time.sleep(15);
  }

  /** A rate limit keeps the later messages in the send queue while the connection is lost. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void orderedBatch_arrivesInItsOrder_despiteALostConnection(boolean publishAll) {
    Publisher<byte[]> out = output().rateLimit(RateLimit.messagesPerSecond(1_000)).open();
    output.network.setRoundTrip(0.01);
    for (byte i = 0; i < 100; i++) {
      time.broker.store("in", Message.of(new byte[] {i}));
    }
    consumerOf(0)
        .ordered()
        .prefetch(100)
        .startBatch(
            100,
            Duration.ofMillis(200),
            all -> {
              if (publishAll) {
                out.publishAll(all.stream().map(Delivery::value).toList());
              } else {
                all.forEach(each -> pass(each, out));
              }
            });
    assertThat(Time.within(1, () -> stored("out") > 20)).isTrue();
    assertThat(stored("out")).isLessThan(80);

    output.network.cut(0.1);

    assertThat(Time.within(30, () -> stored("in") == 0)).isTrue();
    assertThat(time.broker.messages("out").stream().map(each -> each.payload()[0]).distinct())
        .hasSize(100)
        .isSorted();
    assertThat(events(Event.Type.HANDLER_FAILED)).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"unordered", "bestEffort", "blocking"})
  void publishWithoutAnOrderToKeep_isUnknownAfterALostConnection(String kind) {
    Publisher<byte[]> out = output().bestEffort(kind.equals("bestEffort")).open();
    time.broker.delayConfirms(1);
    var in = consumerOf(1).retryDelays(Duration.ofHours(1));
    (kind.equals("unordered") ? in : in.ordered())
        .start(
            each -> {
              if (kind.equals("blocking")) {
                out.publish(each.value());
              } else {
                pass(each, out);
              }
            });
    Time.sleep(0.5);

    output.network.cut(0.1);

    Time.sleep(10);
    assertThat(output.metrics()).anyMatch(each -> counts(each, "unknown"));
  }

  @Test
  void unconfirmedPublish_isNotSentAgain_afterAnotherInstanceHasTakenOver() {
    time.broker.rules(new QueueRules(QueueRules.DEFAULT_TIMEOUT, QueueRules.NO_LIMIT, true, false));
    Publisher<byte[]> out = output().open();
    Instance first = output;
    first.network.setRoundTrip(0.01);
    relay(Form.ORDERED, first.consumer("in"), out);
    Time.sleep(1);
    relay(Form.ORDERED, consumerOf(0), output().open());
    for (byte i = 0; i < 100; i++) {
      time.broker.store("in", Message.of(new byte[] {i}));
    }
    assertThat(Time.within(5, () -> calls.get() > 10)).isTrue();

    first.network.cut(6);

    Time.sleep(20);
    assertThat(stored("in")).isZero();
    assertThat(time.broker.messages("out").stream().map(each -> each.payload()[0])).isSorted();
    assertThat(first.metrics()).anyMatch(each -> counts(each, "unknown"));
  }

  @Test
  void close_doesNotWaitForAResend_ifTheConsumerHasLostItsConnectionToo() {
    time.broker.delayConfirms(5);
    MessageConsumer relay = relay(Form.ORDERED, consumerOf(1), output().open());
    Time.sleep(1);
    output.network.cut(60);
    input.network.cut(60);
    Time.sleep(1);

    relay.close();

    assertThat(Time.now()).isLessThan(5);
    assertThat(output.metrics()).anyMatch(each -> counts(each, "unknown"));
    assertThat(stored("in")).isOne();
  }

  @ParameterizedTest
  @EnumSource
  void interceptorThatAcknowledgesAfterAFailedPublish_endsTheAttempts(Form form) {
    Publisher<byte[]> parking = time.broker.connect().publisher("parked").open();
    time.broker.delayConfirms(0.1);
    settings =
        settings.plusInterceptor(
            new Interceptor() {
              @Override
              public CompletionStage<?> handle(
                  String source, Delivery<?> delivery, Callable<CompletionStage<?>> next) {
                return CompletableFuture.completedFuture(null)
                    .thenCompose(unused -> stageOf(next))
                    .exceptionallyCompose(
                        failure -> parking.publishAsync(new byte[1]).thenRun(delivery::ack));
              }
            });
    Publisher<byte[]> closed = output().open();
    closed.close();

    relay(form, consumerOf(10), closed);

    assertThat(Time.within(10, () -> stored("in") == 0)).isTrue();
    // After a failed batch, each message comes again for a call of its own.
    assertThat(stored("parked")).isEqualTo(form == Form.BATCH ? 20 : 10);
  }

  @Test
  void interceptorThatRepeatsAndThenSwallowsAFailure_losesNoMessageOfABatch() {
    settings =
        settings.plusInterceptor(
            new Interceptor() {
              @Override
              public CompletionStage<?> handle(
                  String source, Delivery<?> delivery, Callable<CompletionStage<?>> next) {
                return stageOf(next)
                    .exceptionallyCompose(failure -> stageOf(next))
                    .exceptionally(failure -> null);
              }
            });
    time.broker.delayConfirms(0.1);
    time.broker.setFull(true);

    relay(Form.BATCH, consumerOf(20).retryDelays(Duration.ofSeconds(1)), output().open());

    Time.sleep(5);
    time.broker.setFull(false);
    assertThat(Time.within(30, () -> stored("out") >= 20)).isTrue();
  }

  private static CompletionStage<Void> stageOf(Callable<CompletionStage<?>> next) {
    try {
      return next.call().thenRun(() -> {});
    } catch (Exception e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  @Test
  void publishOfAnOrderedHandler_isSentAgainOnlyOnce() {
    Publisher<byte[]> out = output().open();
    time.broker.delayConfirms(5);
    relay(Form.ORDERED, consumerOf(1).retryDelays(Duration.ofHours(1)), out);

    for (int losses = 0; losses < 2; losses++) {
      Time.sleep(2);
      assertThat(events(Event.Type.HANDLER_FAILED)).isEmpty();
      output.network.cut(0.1);
    }

    assertThat(Time.within(1, () -> !events(Event.Type.HANDLER_FAILED).isEmpty())).isTrue();
  }

  /** The second of five publishes fails in the first attempt. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void orderedHandlerThatAcknowledges_losesNoPublishBehindAFailedOne(boolean acknowledgesFirst) {
    var out = output().rateLimit(RateLimit.messagesPerSecond(10)).open();
    consumerOf(1)
        .ordered()
        .start(
            delivery -> {
              boolean unused = acknowledgesFirst && delivery.ack();
              for (byte i = 0; i < 5; i++) {
                out.publishAsync(new byte[] {i});
              }
              time.broker.setFull(delivery.attempt() == 1);
              Time.within(
                  1, () -> output.metrics().stream().anyMatch(each -> counts(each, "nacked")));
              time.broker.setFull(false);
              Time.sleep(2);
              delivery.ack();
            });

    Time.sleep(20);

    assertThat(stored("in")).isZero();
    assertThat(time.broker.messages("out").stream().map(each -> (int) each.payload()[0]))
        .contains(2, 3, 4);
  }

  private static boolean counts(Metric metric, String outcome) {
    return metric.tags().containsValue(outcome) && metric.value() > 0;
  }

  @Test
  void interceptorThatPassesTheFutureOn_doesNotWaitForOtherCallbacks() {
    output = time.broker.connect(settings.plusInterceptor(new Interceptor() {}));
    Publisher<byte[]> out = output.publisher("out").open();
    for (int i = 0; i < 3_000; i++) {
      out.publishAsync(new byte[1]).thenRun(() -> Time.sleep(0.005));
    }

    relay(Form.PLAIN, consumerOf(500), out);

    assertThat(Time.within(5, () -> stored("in") == 0)).isTrue();
    Time.sleep(15);
  }

  private Publisher<byte[]> outputWithDerivedFutures() {
    var interceptor =
        new Interceptor() {
          @Override
          public CompletableFuture<PublishOutcome> publish(
              String destination,
              Message message,
              Function<Message, CompletableFuture<PublishOutcome>> next) {
            return next.apply(message).thenApply(outcome -> outcome);
          }
        };
    output = time.broker.connect(settings.plusInterceptor(interceptor));
    time.broker.delayConfirms(0.1);
    return output.publisher("out").open();
  }

  @Test
  void cancellingTheFutureOfAnInterceptor_doesNotFailTheAttempt() {
    Publisher<byte[]> out = outputWithDerivedFutures();

    consumerOf(1).start(each -> out.publishAsync(each.value()).cancel(false));

    assertThat(Time.within(0.9, () -> stored("in") == 0)).isTrue();
    assertThat(stored("out")).isOne();
  }

  @Test
  void pauseInACallbackBehindAnInterceptor_doesNotWaitForItself() {
    Publisher<byte[]> out = outputWithDerivedFutures();
    var consumer = new CompletableFuture<MessageConsumer>();
    var paused = new CompletableFuture<Boolean>();
    Runnable pause = () -> paused.complete(consumer.join().pause(Duration.ofSeconds(10)));

    consumer.complete(consumerOf(1).start(each -> out.publishAsync(each.value()).thenRun(pause)));

    assertThat(paused.join()).isTrue();
  }

  @Test
  void slowCallbacksOfAnInterceptor_runSideBySide() {
    settings =
        settings.plusInterceptor(
            new Interceptor() {
              @Override
              public CompletionStage<?> handle(
                  String source, Delivery<?> delivery, Callable<CompletionStage<?>> next)
                  throws Exception {
                return next.call().thenRun(() -> Time.sleep(0.05));
              }
            });
    time.broker.delayConfirms(0.01);

    relay(Form.PLAIN, consumerOf(500), output().open());

    assertThat(Time.within(5, () -> stored("in") == 0)).isTrue();
  }

  @Test
  void singleCallsAfterAFailedBatch_occupyNoHandler() {
    Publisher<byte[]> out = output().open();
    output.network.cut(200);
    relay(Form.BATCH, consumerOf(3_000), out);

    for (int second = 25; second < 100; second++) {
      Time.sleep(second - Time.now());
      assertThat(findings(input))
          .doesNotContain("handlers-idle", "handler-slow", "failed-messages-stuck");
    }
    assertThat(events(Event.Type.HANDLER_SLOW)).isEmpty();
    assertThat(Time.within(600, () -> stored("out") >= 3_000)).isTrue();
  }

  @Test
  void bestEffortPublisher_neitherDelaysNorFailsAHandler() {
    Publisher<byte[]> out = output().bestEffort(true).open();
    output.network.stall(100);

    relay(Form.PLAIN, consumerOf(3_000), out);

    assertThat(Time.within(5, () -> stored("in") == 0)).isTrue();
    assertThat(calls).hasValue(3_000);
  }

  @Test
  void oneFailureAmongManyPublishes_failsTheAttempt_afterAllOutcomes() {
    Publisher<byte[]> closed = output().name("closed").open();
    closed.close();
    Publisher<byte[]> out = output().open();
    time.broker.delayConfirms(0.5);
    consumerOf(1)
        .start(
            delivery -> {
              for (int i = 0; i < 100; i++) {
                (i == 50 ? closed : out).publishAsync(delivery.value());
              }
            });

    assertThat(Time.within(0.4, () -> !events(Event.Type.HANDLER_FAILED).isEmpty())).isFalse();
    assertThat(Time.within(10, () -> !events(Event.Type.HANDLER_FAILED).isEmpty())).isTrue();
    assertThat(events(Event.Type.HANDLER_FAILED).get(0).text())
        .contains("publisher 'closed'", "bestEffort(true)");
  }

  @ParameterizedTest
  @CsvSource({"PLAIN,0", "PLAIN,200", "BATCH,0", "BATCH,200", "NON_BLOCKING,0", "NON_BLOCKING,200"})
  void interceptor_seesTheFailure_andCannotLoseItByIgnoringTheStage(Form form, int ownMillis) {
    List<Throwable> seen = new CopyOnWriteArrayList<>();
    settings =
        settings.plusInterceptor(
            new Interceptor() {
              @Override
              public CompletionStage<?> handle(
                  String source, Delivery<?> delivery, Callable<CompletionStage<?>> next)
                  throws Exception {
                next.call().whenComplete((value, failure) -> seen.add(failure));
                return ownMillis == 0
                    ? CompletableFuture.completedFuture(null)
                    : CompletableFuture.runAsync(
                        () -> Time.sleep(ownMillis / 1e3), Time::inBackground);
              }
            });
    time.broker.setFull(true);
    time.broker.delayConfirms(0.1);
    relay(form, consumerOf(1), output().open());
    Time.sleep(0.5);

    time.broker.setFull(false);

    assertThat(Time.within(10, () -> stored("out") == 1)).isTrue();
    assertThat(seen.get(0)).isInstanceOf(PublishException.class);
  }
}
