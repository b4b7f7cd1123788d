package io.floatvalve.internal.consume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Message;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** What a consumer does with messages that were delivered often, with and without crashes. */
class CrashGuardTest extends ConsumerFixture {
  private ConsumerBuilder<byte[]> consumerOf(int suspects, Map<Integer, Integer> crashes) {
    broker.crashes.putAll(crashes);
    broker.publish(suspects, 10, id -> "key");
    broker.setEarlierDeliveries(10);
    return consumer().deadLetter("orders.dead").prefetch(100);
  }

  @Test
  void withoutACrash_allHandlersRun_andOnlyTheFirstCallsAreCounted() {
    AtomicInteger started = new AtomicInteger();
    CompletableFuture<Boolean> job = new CompletableFuture<>();
    consumerOf(200, Map.of())
        .concurrency(8)
        .startNonBlocking(
            delivery -> {
              started.incrementAndGet();
              return job;
            });

    await().atMost(LIMIT).until(() -> started.get() == 8);
    job.complete(true);

    awaitAcked(200);
    await().atMost(LIMIT).until(broker.crashes::isEmpty);
    assertThat(broker.countedCalls).hasValue(2 * 8 + 32);
    assertThat(broker.copies()).isEmpty();
  }

  @Test
  void batchThatWasInACrash_isHandledOneByOne_inOrder_withoutTheDeadlyMessage() {
    List<List<Integer>> calls = new CopyOnWriteArrayList<>();
    consumerOf(6, Map.of(0, 1, 1, 4))
        .orderedBy(Message::key)
        .startBatch(
            3, Duration.ofMinutes(1), all -> calls.add(all.stream().map(d -> id(d)).toList()));

    awaitAcked(6);
    assertThat(calls.subList(0, 2)).containsExactly(List.of(0), List.of(2));
    assertThat(calls.stream().flatMap(List::stream)).containsExactly(0, 2, 3, 4, 5);
    assertThat(broker.copies()).map(FakeConsumeBroker.Sent::id).containsExactly(1);
    await().atMost(LIMIT).until(broker.crashes::isEmpty);
  }

  @Test
  void messageThatWasInACrash_runsAlone_butOnlyForTenSeconds() throws Exception {
    var consumer = consumerOf(3, Map.of(1, 3)).pull();
    var first = next(consumer);
    assertThat(consumer.poll(Duration.ofMillis(50))).isNull();
    first.ack();

    var alone = next(consumer);
    assertThat(id(alone)).isEqualTo(1);
    assertThat(alone.attempt()).isEqualTo(1);
    assertThat(broker.crashes).isEqualTo(Map.of(1, 4));
    assertThat(consumer.poll(Duration.ofMillis(50))).isNull();

    ConsumerEngine engine = ((RunningConsumer) consumer).engine;
    engine.state.runLocked(() -> engine.crashes.endCalls(System.nanoTime() + 11_000_000_000L));
    assertThat(broker.crashes).isEmpty();
    assertThat(id(next(consumer))).isEqualTo(2);
  }

  @Test
  void fromTheTwelfthDelivery_aCallIsCountedForAMinute() throws Exception {
    var builder = consumerOf(1, Map.of());
    broker.setEarlierDeliveries(11);
    var consumer = builder.pull();
    long before = System.nanoTime();
    next(consumer);
    ConsumerEngine engine = ((RunningConsumer) consumer).engine;

    engine.state.runLocked(() -> engine.crashes.endCalls(before + 59_000_000_000L));
    assertThat(broker.crashes).isEqualTo(Map.of(0, 1));

    engine.state.runLocked(() -> engine.crashes.endCalls(System.nanoTime() + 61_000_000_000L));
    assertThat(broker.crashes).isEmpty();
  }

  @Test
  void messagesOfOneKill_runSideBySide_afterTenSeconds() throws Exception {
    var consumer = consumerOf(3, Map.of(0, 1, 1, 1, 2, 1)).pull();
    next(consumer).ack();
    assertThat(id(next(consumer))).isEqualTo(1);
    assertThat(consumer.poll(Duration.ofMillis(50))).isNull();
    ConsumerEngine engine = ((RunningConsumer) consumer).engine;
    long later = System.nanoTime() + 11_000_000_000L;
    engine.state.runLocked(() -> engine.crashes.endCalls(later));
    assertThat(consumer.poll(Duration.ofMillis(50))).as("waits for the running call").isNull();

    var call = engine.state.locked(() -> Optional.ofNullable(engine.selector.next(later)));

    assertThat(engine.crashes.admit(call.orElseThrow())).isTrue();
    assertThat(broker.crashes).as("a further crash counts").isEqualTo(Map.of(2, 2));
  }

  @Test
  void messagesOfTwoCrashes_runAlone_evenAfterTenSeconds() throws Exception {
    var consumer = consumerOf(3, Map.of(0, 2, 1, 2, 2, 2)).pull();
    next(consumer);
    ConsumerEngine engine = ((RunningConsumer) consumer).engine;
    long later = System.nanoTime() + 11_000_000_000L;
    engine.state.runLocked(() -> engine.crashes.endCalls(later));
    assertThat(consumer.poll(Duration.ofMillis(50))).isNull();

    var call = engine.state.locked(() -> Optional.ofNullable(engine.selector.next(later)));

    assertThat(engine.crashes.admit(call.orElseThrow())).isTrue();
    assertThat(broker.crashes).isEqualTo(Map.of(1, 3, 2, 2));
    assertThat(consumer.poll(Duration.ofMillis(50))).isNull();
  }

  @Test
  void consumersOfOneProcess_takeTurnsToRunAMessageAlone() throws Exception {
    var one = consumerOf(2, Map.of(0, 1, 1, 1)).prefetch(1).pull();
    assertThat(id(next(one))).isZero();
    var other = consumer().deadLetter("orders.dead").pull();

    assertThat(other.poll(Duration.ofMillis(50))).isNull();
    one.close();
    assertThat(other.poll(LIMIT)).isNotNull();
  }
}
