package io.floatvalve.testkit.contract;

import static io.floatvalve.testkit.contract.Waits.awaitOpen;
import static io.floatvalve.testkit.contract.Waits.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** The promises of {@code ordered} and {@code orderedBy}. */
interface OrderContract {

  @Test
  @AllBrokerVersions
  default void messagesOfOneKey_areHandledInOrder_othersInParallel(Fixture fixture)
      throws Exception {
    List<Message> messages = TestMessages.alternatingKeys(16, 100);
    HandlerRecorder handlers = new HandlerRecorder();
    MessageConsumer consumer =
        fixture
            .consumer()
            .orderedBy(Message::key)
            .concurrency(8)
            .start(
                handlers.record(
                    delivery -> {
                      int number = TestMessages.number(delivery.value());
                      TimeUnit.MICROSECONDS.sleep(number % 7 * 200L);
                    }));

    fixture.publish(messages);

    fixture.awaitAcknowledged(1_600);
    handlers.assertHandledOnce(messages);
    handlers.assertOneHandlerPerKey();
    handlers.assertKeyOrder();
    assertThat(handlers.maxRunning()).isBetween(2, 8);
    fixture.closeAndAssertAllAcknowledged(consumer);
  }

  @Test
  default void nextMessageOfAKey_waitsUntilTheHandlerHasReturned(Fixture fixture) throws Exception {
    fixture.publish("m", 2);
    fixture.publish("other", 1);
    HandlerRecorder handlers = new HandlerRecorder();
    CountDownLatch release = fixture.latch();
    MessageConsumer consumer =
        fixture
            .consumer()
            .orderedBy(Message::key)
            .start(
                handlers.record(
                    delivery -> {
                      if (delivery.value().equals("m-0")) {
                        assertThat(delivery.ack()).isTrue();
                        awaitOpen(release);
                      }
                    }));

    // The handler of m-0 has acknowledged its message, but still runs. So m-1, which has the same
    // key, must wait.
    fixture.awaitAcknowledged(2);
    assertThat(handlers.texts("m")).containsExactly("m-0");
    release.countDown();

    fixture.awaitAcknowledged(3);
    handlers.assertOneHandlerPerKey();
    fixture.closeAndAssertAllAcknowledged(consumer);
  }

  @Test
  default void retry_delaysOnlyMessagesWithTheSameKey(Fixture fixture) throws Exception {
    List<Message> messages = TestMessages.alternatingKeys(6, 20);
    fixture.publish(messages);
    HandlerRecorder handlers = new HandlerRecorder();
    Map<String, Queue<String>> acknowledged = new ConcurrentHashMap<>();
    AtomicInteger othersDone = new AtomicInteger();
    MessageConsumer consumer =
        fixture
            .consumer()
            .orderedBy(Message::key)
            .maxAttempts(1_000)
            .retryDelays(Duration.ofMillis(1_500))
            .start(
                handlers.record(
                    delivery -> {
                      String text = delivery.value();
                      String key = String.valueOf(delivery.message().key());
                      // This message succeeds only after the other keys have passed it.
                      if (text.equals("k0-3")
                          && (delivery.attempt() == 1 || othersDone.get() <= 15)) {
                        delivery.retry();
                        return;
                      }
                      if (!key.equals("k0")) {
                        othersDone.incrementAndGet();
                      }
                      acknowledged
                          .computeIfAbsent(key, k -> new ConcurrentLinkedQueue<>())
                          .add(text);
                    }));

    fixture.awaitAcknowledged(120);

    assertThat(acknowledged).hasSize(6);
    acknowledged.forEach(
        (key, texts) -> assertThat(texts).containsExactlyElementsOf(TestMessages.texts(key, 20)));
    handlers.assertOneHandlerPerKey();
    assertThat(handlers.texts("k0").subList(3, 5)).containsExactly("k0-3", "k0-3");
    fixture.closeAndAssertAllAcknowledged(consumer);
  }

  @Test
  default void deadLetter_doesNotBlockLaterMessagesWithItsKey(Fixture fixture) throws Exception {
    fixture.publish("m", 10);
    HandlerRecorder handlers = new HandlerRecorder();
    MessageConsumer consumer =
        fixture
            .consumer()
            .orderedBy(Message::key)
            .maxAttempts(2)
            .retryDelays(Duration.ofMillis(50))
            .start(
                handlers.record(
                    delivery -> {
                      if (delivery.value().equals("m-4")) {
                        throw new IllegalStateException("poison message");
                      }
                    }));

    fixture.awaitAcknowledged(9);
    fixture.awaitDeadLettered(1);

    List<String> expected = new ArrayList<>(TestMessages.texts("m", 10));
    expected.add(5, "m-4");
    assertThat(handlers.texts()).containsExactlyElementsOf(expected);
    assertThat(fixture.deadLetters()).hasSize(1);
    fixture.closeAndAssertAllAcknowledged(consumer);
  }

  @Test
  default void messagesWithoutAKey_areHandledOneAtATime(Fixture fixture) throws Exception {
    List<String> texts = TestMessages.texts("none", 3);
    fixture.publish(texts.stream().map(Load::message).toList());
    fixture.publish("keyed", 1);
    HandlerRecorder handlers = new HandlerRecorder();
    CountDownLatch release = fixture.latch();
    MessageConsumer consumer =
        fixture
            .consumer()
            .orderedBy(Message::key)
            .start(
                handlers.record(
                    delivery -> {
                      if (delivery.message().key() == null) {
                        awaitOpen(release);
                      }
                    }));

    // The message with a key was published last, so the consumer has received all others.
    fixture.awaitAcknowledged(1);
    eventually(() -> assertThat(fixture.consumerMetrics().inHandlers()).isEqualTo(1));
    release.countDown();

    fixture.awaitAcknowledged(4);
    assertThat(handlers.texts("none")).isEqualTo(texts);
    handlers.assertOneHandlerPerKey();
    fixture.closeAndAssertAllAcknowledged(consumer);
  }

  @Test
  @AllBrokerVersions
  default void orderedConsumer_keepsTheOrderAcrossRetries(Fixture fixture) throws Exception {
    List<Message> messages = TestMessages.alternatingKeys(4, 50);
    fixture.publish(messages);
    HandlerRecorder handlers = new HandlerRecorder();
    MessageConsumer consumer =
        fixture
            .consumer()
            .ordered()
            .concurrency(8)
            .retryDelays(Duration.ofMillis(200))
            .start(
                handlers.record(
                    delivery -> {
                      String text = delivery.value();
                      if (text.equals("k1-10") && delivery.attempt() < 3) {
                        throw new IllegalStateException("planned failure");
                      }
                      if (text.equals("k2-20")) {
                        delivery.deadLetter("bad");
                      }
                    }));

    fixture.awaitAcknowledged(199);
    fixture.awaitDeadLettered(1);

    List<String> expected = new ArrayList<>();
    for (Message each : messages) {
      String text = new String(each.payload(), StandardCharsets.UTF_8);
      expected.add(text);
      if (text.equals("k1-10")) {
        expected.addAll(List.of(text, text));
      }
    }
    assertThat(handlers.texts()).containsExactlyElementsOf(expected);
    assertThat(handlers.maxRunning()).isEqualTo(1);
    assertThat(fixture.consumerMetrics().retried()).isEqualTo(2);
    fixture.closeAndAssertAllAcknowledged(consumer);
  }
}
