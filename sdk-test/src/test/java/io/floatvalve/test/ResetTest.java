package io.floatvalve.test;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.MessageConsumer;
import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import io.floatvalve.testkit.SingleConsumer;
import java.net.ConnectException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@ParameterizedClass
@ValueSource(booleans = {false, true})
final class ResetTest {
  private static final Duration HOUR = Duration.ofHours(1);

  private final InMemoryMessaging messaging;
  private final Publisher<String> orders;
  private final ConsumerBuilder<String> consumer;
  private final List<String> calls = new CopyOnWriteArrayList<>();

  ResetTest(boolean rabbit) {
    messaging = rabbit ? InMemoryRabbitMessaging.create() : InMemoryMessaging.create();
    messaging.declare("orders");
    orders = messaging.publisher("orders", Codec.text()).open();
    consumer = messaging.consumer("orders", Codec.text()).retryDelays(HOUR).deadLetter("dead");
  }

  @AfterEach
  void close() {
    messaging.close();
  }

  private MessageConsumer start() {
    return consumer
        .backOffOn(ConnectException.class)
        .maxOutage(HOUR)
        .start(
            delivery -> {
              calls.add(delivery.value());
              switch (delivery.value()) {
                case "retry" -> delivery.retry();
                case "dead" -> delivery.deadLetter("planned");
                case "outage" -> throw new ConnectException("planned");
                default -> {}
              }
            });
  }

  private void assertNothingIsLeft() {
    calls.clear();
    assertThat(messaging.messages("orders")).isEmpty();
    orders.publish("next");
    messaging.awaitIdle();
    assertThat(calls).containsExactly("next");
    assertThat(messaging.messages("dead")).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void retriesAndDeadLetters_areDeleted_whereverTheyAre(boolean ordered) {
    if (ordered) {
      SingleConsumer.assume(consumer).ordered();
    }
    start();
    for (int round = 0; round < 20; round++) {
      orders.publishAll(List.of("dead", "retry", "dead", "good"));
      if (round < 2) {
        eventually().until(() -> calls.contains("retry"));
      }
      messaging.reset();
      assertNothingIsLeft();
    }
  }

  @Test
  void outage_ends() {
    start();
    orders.publish("outage");
    messaging.awaitIdle();
    eventually().until(() -> messaging.explain().contains("handlers may run"));

    messaging.reset();

    assertThat(messaging.explain()).doesNotContain("handlers may run");
    assertNothingIsLeft();
  }

  @Test
  void openBatchAndChosenOutcomes_areForgotten() {
    consumer.startBatch(10, HOUR, batch -> batch.forEach(each -> calls.add(each.value())));
    orders.publish("old");
    messaging.outcomes(message -> new PublishOutcome.Nacked(message, "full"));

    messaging.reset();

    assertNothingIsLeft();
  }

  @Test
  void whatARunningHandlerPublishes_isDeleted() {
    Thread test = Thread.currentThread();
    AtomicBoolean resets = new AtomicBoolean();
    consumer.start(
        delivery -> {
          calls.add(delivery.value());
          if (delivery.value().equals("slow")) {
            eventually().until(() -> resets.get() && test.getState() == Thread.State.TIMED_WAITING);
            orders.publish("late");
          }
        });
    orders.publish("slow");
    eventually().until(() -> calls.contains("slow"));

    resets.set(true);
    messaging.reset();

    assertNothingIsLeft();
  }

  @Test
  void pausedConsumer_staysPaused() {
    MessageConsumer paused = start();
    paused.pause(HOUR);
    orders.publish("old");

    messaging.reset();

    orders.publish("next");
    messaging.awaitIdle();
    assertThat(calls).isEmpty();
    paused.resume();
    messaging.awaitIdle();
    assertThat(calls).containsExactly("next");
  }

  @Test
  void pulledMessage_noLongerFillsThePrefetch() throws Exception {
    var pulling = consumer.prefetch(1).pull();
    orders.publishAll(List.of("held", "waiting"));
    assertThat(pulling.poll(Duration.ofSeconds(10))).isNotNull();

    messaging.reset();

    orders.publish("next");
    assertThat(pulling.poll(Duration.ofSeconds(10)).value()).isEqualTo("next");
  }
}
