package io.floatvalve.testkit.contract;

import static io.floatvalve.testkit.contract.Waits.awaitOpen;
import static io.floatvalve.testkit.contract.Waits.eventually;
import static io.floatvalve.testkit.contract.Waits.poll;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Delivery;
import io.floatvalve.Event;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.PullConsumer;
import io.floatvalve.testkit.FaultProxy.Cut;
import io.floatvalve.testkit.contract.BrokerUnderTest.DeadLetter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Acknowledgements, retries and dead letters while the connection is lost. */
interface LostAcknowledgementContract {

  @ParameterizedTest
  @EnumSource(
      value = Ordering.class,
      names = {"NONE", "BY_KEY"})
  default void ackAfterConnectionLoss_succeedsOrReturnsFalse(Ordering ordering, Fixture fixture)
      throws Exception {
    List<Message> messages = TestMessages.alternatingKeys(8, 5);
    fixture.publish(messages);
    HandlerRecorder handlers = new HandlerRecorder();
    CountDownLatch release = fixture.latch();
    Queue<String> channelLost = new ConcurrentLinkedQueue<>();
    Queue<String> acknowledged = new ConcurrentLinkedQueue<>();
    Queue<String> handledFirst = new ConcurrentLinkedQueue<>();
    MessageConsumer consumer =
        fixture
            .consumer(ordering)
            .concurrency(8)
            .start(
                handlers.record(
                    delivery -> {
                      if (handlers.started() <= 8) {
                        handledFirst.add(delivery.value());
                        awaitOpen(release);
                      }
                      (delivery.ack() ? acknowledged : channelLost).add(delivery.value());
                    }));
    fixture.waitUntil(() -> handledFirst.size() == 8);

    fixture.proxy.cut(Cut.RESET);
    fixture.waitUntil(() -> fixture.events(Event.Type.CONNECTED).size() >= 2);
    release.countDown();

    fixture.waitUntil(() -> new HashSet<>(acknowledged).size() == 40);
    fixture.awaitAllSettled();
    handlers.assertRepeatedOnlyIfRedelivered();
    if (ordering == Ordering.BY_KEY) {
      handlers.assertOneHandlerPerKey();
      handlers.assertKeyOrder();
    }
    List<String> again = new ArrayList<>(acknowledged);
    new HashSet<>(acknowledged).forEach(again::remove);
    // The broker redelivers messages whose acknowledgement was lost with the connection.
    assertThat(again).as("messages acknowledged twice").isSubsetOf(handledFirst);
    for (String each : channelLost) {
      assertThat(handlers.calls(each)).as("deliveries of %s", each).hasSizeGreaterThan(1);
    }
    eventually(
        () -> assertThat(fixture.consumerMetrics().acknowledged()).isEqualTo(acknowledged.size()));
    consumer.close();
    fixture.awaitUnacknowledged(0);
  }

  @Test
  @AllBrokerVersions
  default void connectionLoss_losesNoRetriesOrDeadLetters(Fixture fixture) throws Exception {
    List<Message> messages = TestMessages.alternatingKeys(10, 40);
    fixture.publish(messages);
    HandlerRecorder handlers = new HandlerRecorder();
    MessageConsumer consumer =
        fixture
            .consumer()
            .maxAttempts(3)
            .retryDelays(Duration.ofMillis(100), Duration.ofMillis(300))
            .start(
                handlers.record(
                    delivery -> {
                      TimeUnit.MILLISECONDS.sleep(5);
                      int number = TestMessages.number(delivery.value());
                      if (number % 4 == 0) {
                        delivery.deadLetter("bad");
                      } else if (number % 4 == 1) {
                        throw new IllegalStateException("always fails");
                      } else if (number % 4 == 2 && delivery.attempt() < 2) {
                        delivery.retry();
                      }
                    }));
    for (int cut = 1; cut <= 3; cut++) {
      int begun = 100 * cut;
      fixture.waitUntil(() -> handlers.started() >= begun);
      fixture.proxy.cut(cut % 2 == 0 ? Cut.END : Cut.RESET);
    }

    eventually(
        () -> {
          ConsumerMetrics metrics = fixture.consumerMetrics();
          assertThat(metrics.acknowledged())
              .as("acknowledged messages; metrics: %s", metrics)
              .isGreaterThanOrEqualTo(200);
          assertThat(metrics.deadLettered())
              .as("rejected messages; metrics: %s", metrics)
              .isGreaterThanOrEqualTo(200);
          assertThat(metrics.unacknowledged())
              .as("unacknowledged messages; metrics: %s", metrics)
              .isZero();
          // Some messages can have two dead letters, since the broker redelivers after a
          // reconnect.
          List<Message> letters = fixture.deadLetters().stream().map(DeadLetter::message).toList();
          assertThat(TestMessages.texts(letters)).hasSize(200);
        });
    fixture.awaitAllSettled();
    consumer.close();

    handlers.assertAllHandled(messages);
    Set<String> dead = new HashSet<>();
    for (DeadLetter letter : fixture.deadLetters()) {
      String text = TestMessages.texts(List.of(letter.message())).iterator().next();
      dead.add(text);
      boolean bad = TestMessages.number(text) % 4 == 0;
      assertThat(letter.reason()).contains(bad ? "bad" : "always fails");
      assertThat(letter.attempts()).isEqualTo(bad ? 1 : 3);
    }
    assertThat(dead).hasSize(200);
    fixture.awaitUnacknowledged(0);
  }

  @Test
  default void pullConsumer_continuesAfterConnectionLoss(Fixture fixture) throws Exception {
    fixture.publish("m", 30);
    PullConsumer<String> consumer = fixture.consumer().prefetch(5).pull();
    List<Delivery<String>> before = new ArrayList<>();
    for (int i = 0; i < 5; i++) {
      before.add(poll(consumer));
    }

    fixture.proxy.cut(Cut.RESET);
    fixture.waitUntil(() -> fixture.events(Event.Type.CONNECTED).size() >= 2);
    Set<String> handledFirst = new HashSet<>();
    Set<String> acknowledged = new HashSet<>();
    for (Delivery<String> each : before) {
      handledFirst.add(each.value());
      if (each.ack()) {
        assertThat(acknowledged.add(each.value())).isTrue();
      }
    }
    while (acknowledged.size() < 30) {
      Delivery<String> next = poll(consumer);
      if (next.ack()) {
        String text = next.value();
        // The broker redelivers messages whose acknowledgement was lost with the connection.
        assertThat(acknowledged.add(text) || handledFirst.contains(text))
            .as("first acknowledgement of %s, or redelivery after the lost connection", next)
            .isTrue();
      }
    }

    assertThat(acknowledged).hasSize(30);
    fixture.closeAndAssertAllAcknowledged(consumer);
  }
}
