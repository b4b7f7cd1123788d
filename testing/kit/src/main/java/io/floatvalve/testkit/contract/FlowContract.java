package io.floatvalve.testkit.contract;

import static io.floatvalve.testkit.contract.BatchContract.NEVER;
import static io.floatvalve.testkit.contract.Waits.poll;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Event;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.PullConsumer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** With the default prefetch, no handler stays idle while the broker has work for it. */
interface FlowContract {

  @Test
  default void longRunsOfOneKey_reachAllHandlers(Fixture fixture) throws Exception {
    List<Message> messages =
        IntStream.range(0, 1_600).mapToObj(i -> TestMessages.message("k" + i / 100, i)).toList();
    fixture.publish(messages);
    HandlerRecorder handlers = new HandlerRecorder();
    CountDownLatch release = fixture.latch();
    AtomicBoolean endsAtOnce = new AtomicBoolean(fixture.broker.waitsForTheFirstCall());

    MessageConsumer consumer =
        lookingAhead(fixture, 1_600)
            .concurrency(16)
            .start(
                handlers.record(
                    delivery -> {
                      if (!endsAtOnce.getAndSet(false)) {
                        release.await();
                      }
                    }));

    fixture.waitUntil(() -> handlers.running() == 16);
    release.countDown();
    fixture.awaitAcknowledged(1_600);
    handlers.assertHandledOnce(messages);
    handlers.assertKeyOrder();
    awaitStoredAcknowledgements(fixture);
    fixture.closeAndAssertAllAcknowledged(consumer);
  }

  @Test
  default void blockedKey_delaysNoOtherKey(Fixture fixture) throws Exception {
    List<Message> messages = everyFourthKeyIsGood(6_000); // more bad ones than any maximum prefetch
    fixture.publish(messages);
    HandlerRecorder handlers = new HandlerRecorder();
    CountDownLatch release = fixture.latch();

    MessageConsumer consumer =
        lookingAhead(fixture, 5_000)
            .start(
                handlers.record(
                    delivery -> {
                      if (isBad(delivery)) {
                        release.await();
                      }
                    }));

    fixture.awaitAcknowledged(1_500);
    release.countDown();
    fixture.awaitAcknowledged(6_000);
    handlers.assertHandledOnce(messages);
    handlers.assertKeyOrder();
    awaitStoredAcknowledgements(fixture);
    fixture.closeAndAssertAllAcknowledged(consumer);
  }

  @Test
  @AllBrokerVersions
  default void failingKey_delaysNoOtherKey(Fixture fixture) throws Exception {
    fixture.publish(everyFourthKeyIsGood(2_000));

    MessageConsumer consumer =
        lookingAhead(fixture, 1_600)
            .retryDelays(Duration.ofMillis(50), NEVER)
            .start(
                delivery -> {
                  if (isBad(delivery)) {
                    throw new IllegalStateException("planned failure");
                  }
                });

    fixture.awaitAcknowledged(500);
    awaitStoredAcknowledgements(fixture);
    consumer.close();
    fixture.awaitUnacknowledged(1_500);
  }

  @Test
  @AllBrokerVersions
  default void batches_areFullAfterARestart(Fixture fixture) throws Exception {
    fixture.publish("m", 300);
    MessageConsumer first = fixture.consumer().startBatch(301, NEVER, batch -> {});
    fixture.waitUntil(() -> fixture.consumerMetrics().received() == 300);
    first.close();
    fixture.restartApplication();
    Queue<Integer> sizes = new ConcurrentLinkedQueue<>();

    MessageConsumer second =
        fixture.consumer().startBatch(100, NEVER, batch -> sizes.add(batch.size()));

    fixture.awaitAcknowledged(300);
    assertThat(sizes).containsExactly(100, 100, 100);
    fixture.closeAndAssertAllAcknowledged(second);
  }

  @Test
  default void poll_needsNoAcknowledgementOfEarlierMessages(Fixture fixture) throws Exception {
    fixture.publish("m", 100);
    // Redelivered messages make a consumer start with one message at a time.
    for (int start = 0; start < 3; start++) {
      try (PullConsumer<String> consumer = fixture.consumer().pull()) {
        assertThat(pollTexts(consumer, 100)).hasSameElementsAs(TestMessages.texts("m", 100));
      }
    }
  }

  @Test
  default void listener_receivesEachOfManyFailures(Fixture fixture) throws Exception {
    fixture.publish("m", 3_000);

    fixture
        .consumer()
        .retryDelays(NEVER)
        .start(
            delivery -> {
              throw new IllegalStateException(delivery.value());
            });

    fixture.waitUntil(() -> fixture.events(Event.Type.HANDLER_FAILED).size() >= 3_000);
    assertThat(fixture.events(Event.Type.HANDLER_FAILED))
        .extracting(event -> String.valueOf(event.cause()))
        .hasSize(3_000)
        .doesNotHaveDuplicates();
  }

  /**
   * Sends one more message through the queue, behind the acknowledgements. An empty quorum queue
   * can lose those of an ordered consumer that closes while many are pending: see
   * docs/internals/quorum-order.md.
   */
  private static void awaitStoredAcknowledgements(Fixture fixture) throws Exception {
    long before = fixture.consumerMetrics().acknowledged();
    fixture.publish("last", 1);
    fixture.awaitAcknowledged(before + 1);
  }

  /** Sets the prefetch only where the manual says that the application must. */
  private static ConsumerBuilder<String> lookingAhead(Fixture fixture, int messages)
      throws Exception {
    ConsumerBuilder<String> builder = fixture.consumer(Ordering.BY_KEY);
    return fixture.broker.raisesOrderedPrefetch() ? builder : builder.prefetch(messages);
  }

  private static List<String> pollTexts(PullConsumer<String> consumer, int count)
      throws InterruptedException {
    List<String> texts = new ArrayList<>();
    while (texts.size() < count) {
      texts.add(poll(consumer).value());
    }
    return texts;
  }

  private static List<Message> everyFourthKeyIsGood(int count) {
    return IntStream.range(0, count)
        .mapToObj(i -> TestMessages.message(i % 4 == 3 ? "good" + i % 100 : "bad", i))
        .toList();
  }

  private static boolean isBad(Delivery<String> delivery) {
    return "bad".equals(delivery.message().key());
  }
}
