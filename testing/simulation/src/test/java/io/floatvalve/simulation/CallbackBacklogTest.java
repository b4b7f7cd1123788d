package io.floatvalve.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.PublishOutcome.NotSent;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.Publisher;
import io.floatvalve.simulation.broker.Instance;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Jobs that publish far more messages than can be in flight, and look at the outcomes more slowly
 * than the broker confirms.
 */
@Tag("slow")
final class CallbackBacklogTest {
  private static final int ROWS = 25_000;
  private static final byte[] ROW = new byte[1];

  @RegisterExtension final SimulatedTime time = new SimulatedTime();

  private final List<PublishOutcome> outcomes = new ArrayList<>();

  private static void publishRows(Publisher<byte[]> publisher, Consumer<PublishOutcome> callback) {
    for (int i = 0; i < ROWS; i++) {
      var unused = publisher.publishAsync(ROW).thenAccept(callback);
    }
  }

  /** Takes as long as the update of a row in a database. */
  private void save(PublishOutcome outcome) {
    Time.sleep(0.002);
    outcomes.add(outcome);
  }

  private void assertConfirmedAndStored(int messages) {
    assertThat(outcomes.size()).as("outcomes").isEqualTo(messages);
    assertThat(outcomes.stream().map(PublishOutcome::kind).distinct()).containsOnly(Kind.CONFIRMED);
    assertThat(time.broker.messages("rows").size()).as("stored messages").isEqualTo(messages);
  }

  /** Each message has been either stored, or not sent for this reason. */
  private void assertStoredUnless(Reason reason) {
    assertThat(outcomes.size()).as("outcomes").isEqualTo(ROWS);
    long notSent =
        outcomes.stream()
            .filter(each -> each instanceof NotSent unsent && unsent.reason() == reason)
            .count();
    long confirmed = outcomes.stream().filter(each -> each.kind() == Kind.CONFIRMED).count();
    assertThat(confirmed).isPositive().isEqualTo(ROWS - notSent);
    assertThat(time.broker.messages("rows").size()).as("stored messages").isEqualTo(confirmed);
  }

  @Test
  void jobThatHoldsALockWhichItsCallbacksNeed_ends() {
    Publisher<byte[]> publisher = time.broker.connect().publisher("rows").open();
    Lock lock = new ReentrantLock();

    runWith(lock, () -> publishRows(publisher, each -> runWith(lock, () -> outcomes.add(each))));

    assertThat(publisher.flush(Time.seconds(10))).isTrue();
    assertConfirmedAndStored(ROWS);
    assertThat(Time.now()).isLessThan(60);
  }

  private static void runWith(Lock lock, Runnable task) {
    lock.lock();
    try {
      task.run();
    } finally {
      lock.unlock();
    }
  }

  /** The payloads together are far above the memory limit. A nacked outcome keeps its payload. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void jobThatKeepsItsFutures_isAsFastAsTheBroker(boolean full) {
    time.broker.setFull(full);
    var publisher = time.broker.connect().publisher("rows").memoryLimit(1 << 20).open();
    byte[] row = new byte[200];

    List<CompletableFuture<PublishOutcome>> futures =
        Stream.generate(() -> publisher.publishAsync(row)).limit(ROWS).toList();

    assertThat(futures.stream().map(each -> each.join().kind()).distinct())
        .containsOnly(full ? Kind.NACKED : Kind.CONFIRMED);
    assertThat(Time.now()).isLessThan(2);
  }

  /** Every hundredth callback also waits for its confirm. */
  @Test
  void callbacksThatPublish_loseNothing() {
    Publisher<byte[]> publisher = time.broker.connect().publisher("rows").open();
    AtomicInteger calls = new AtomicInteger();

    publishRows(
        publisher,
        first -> {
          save(first);
          CompletableFuture<PublishOutcome> second = publisher.publishAsync(ROW);
          if (calls.incrementAndGet() % 100 == 0) {
            outcomes.add(second.join());
          } else {
            var unused = second.thenAccept(outcomes::add);
          }
        });

    assertThat(Time.within(60, () -> outcomes.size() == 2 * ROWS)).isTrue();
    assertConfirmedAndStored(2 * ROWS);
    assertThat(Time.now()).as("seconds, of which saving takes 50").isLessThan(60);
  }

  @Test
  void eventLoop_isNotBlockedByABacklogOfCallbacks() {
    var publisher = time.broker.connect().publisher("rows").blockIfQueueFull(false).open();
    double longest = 0;

    for (int i = 0; i < ROWS; i++) {
      double start = Time.now();
      CompletableFuture<PublishOutcome> outcome = publisher.publishAsync(ROW);
      longest = Math.max(longest, Time.now() - start);
      var unused = outcome.thenAccept(this::saveIfConfirmed);
      if (i % 100 == 0) {
        Time.sleep(0.01);
      }
    }

    assertThat(longest).as("seconds in publishAsync").isLessThan(0.001);
    assertThat(publisher.flush(Time.seconds(120))).isTrue();
    assertStoredUnless(Reason.QUEUE_FULL);
  }

  /** The callback of a message that was not sent runs on the publishing thread. */
  private void saveIfConfirmed(PublishOutcome outcome) {
    if (outcome.kind() == Kind.CONFIRMED) {
      save(outcome);
    } else {
      outcomes.add(outcome);
    }
  }

  @Test
  void closeAfterTheJob_waitsForAllCallbacks() {
    Instance instance = time.broker.connect();
    publishRows(instance.publisher("rows").open(), this::save);

    instance.close();

    assertConfirmedAndStored(ROWS);
  }

  @Test
  void closeDuringTheJob_endsIt_andEachMessageHasItsOutcome() throws InterruptedException {
    time.broker.setSpeed(10_000);
    Publisher<byte[]> publisher = time.broker.connect().publisher("rows").open();
    Thread job = Time.inBackground(() -> publishRows(publisher, this::saveIfConfirmed));
    Time.sleep(2.2);

    publisher.close();

    job.join();
    assertStoredUnless(Reason.CLOSED);
    assertThat(time.broker.messages("rows").size()).as("stored messages").isLessThan(ROWS);
  }
}
