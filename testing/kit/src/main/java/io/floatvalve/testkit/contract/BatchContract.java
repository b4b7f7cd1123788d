package io.floatvalve.testkit.contract;

import static io.floatvalve.testkit.contract.Waits.GRACE;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.BatchHandler;
import io.floatvalve.Delivery;
import io.floatvalve.MessageConsumer;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Handlers that receive several messages at once. */
interface BatchContract {
  Duration NEVER = Duration.ofHours(1);

  @Test
  default void batch_neverExceedsItsSize(Fixture fixture) throws Exception {
    fixture.publish("m", 3_000);
    Queue<List<String>> batches = new ConcurrentLinkedQueue<>();

    MessageConsumer consumer =
        fixture.consumer().startBatch(10, Duration.ofMillis(50), recordIn(batches));

    fixture.awaitAcknowledged(3_000);
    fixture.closeAndAssertAllAcknowledged(consumer);
    assertThat(batches.stream().mapToInt(List::size).max()).hasValue(10);
    assertThat(batches.stream().flatMap(List::stream)).hasSize(3_000).doesNotHaveDuplicates();
  }

  @Test
  @AllBrokerVersions
  default void close_returnsTheOpenBatchToTheBroker(Fixture fixture) throws Exception {
    Queue<List<String>> batches = new ConcurrentLinkedQueue<>();
    openBatchOfThree(fixture, batches);

    assertThat(fixture.messaging().close(GRACE)).isTrue();

    assertThat(batches).isEmpty();
    fixture.restartApplication();
    fixture.awaitUnacknowledged(3);
  }

  @Test
  default void pause_doesNotWaitForTheOpenBatch(Fixture fixture) throws Exception {
    Queue<List<String>> batches = new ConcurrentLinkedQueue<>();
    MessageConsumer consumer = openBatchOfThree(fixture, batches);

    assertThat(consumer.pause(Duration.ofSeconds(2))).isTrue();
    fixture.publish("later", 2);
    assertThat(batches).isEmpty();
    consumer.resume();

    fixture.awaitAcknowledged(5);
    assertThat(batches).extracting(List::size).containsExactly(5);
    fixture.closeAndAssertAllAcknowledged(consumer);
  }

  @ParameterizedTest
  @EnumSource(names = {"BY_KEY", "TOTAL"})
  default void orderedBatch_holdsSeveralMessagesOfAKey(Ordering ordering, Fixture fixture)
      throws Exception {
    fixture.publish("m", 15);
    Queue<List<String>> batches = new ConcurrentLinkedQueue<>();

    MessageConsumer consumer = fixture.consumer(ordering).startBatch(5, NEVER, recordIn(batches));

    fixture.awaitAcknowledged(15);
    List<String> all = TestMessages.texts("m", 15);
    assertThat(batches).containsExactly(all.subList(0, 5), all.subList(5, 10), all.subList(10, 15));
    fixture.closeAndAssertAllAcknowledged(consumer);
  }

  @ParameterizedTest
  @EnumSource(names = {"BY_KEY", "TOTAL"})
  @AllBrokerVersions
  default void failureInAnOrderedBatch_leavesTheRestOfItsKeyAtTheBroker(
      Ordering ordering, Fixture fixture) throws Exception {
    fixture.publish("m", 5);

    MessageConsumer consumer =
        fixture
            .consumer(ordering)
            .retryDelays(NEVER)
            .startBatch(
                5,
                NEVER,
                batch ->
                    batch.stream()
                        .filter(each -> each.value().equals("m-2"))
                        .forEach(Delivery::retry));

    fixture.waitUntil(() -> fixture.consumerMetrics().acknowledged() >= 2);
    consumer.close();
    fixture.awaitUnacknowledged(3);
    assertThat(fixture.consumeRemaining(3)).containsExactlyInAnyOrder("m-2", "m-3", "m-4");
  }

  private static MessageConsumer openBatchOfThree(Fixture fixture, Queue<List<String>> batches)
      throws Exception {
    fixture.publish("m", 3);
    MessageConsumer consumer = fixture.consumer().startBatch(5, NEVER, recordIn(batches));
    fixture.waitUntil(() -> fixture.consumerMetrics().received() == 3);
    return consumer;
  }

  private static BatchHandler<String> recordIn(Queue<List<String>> batches) {
    return batch -> batches.add(batch.stream().map(Delivery::value).toList());
  }
}
