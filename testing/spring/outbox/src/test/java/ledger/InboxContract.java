package ledger;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.Delivery;
import io.floatvalve.PublishOutcome;
import java.io.IOException;
import java.sql.Connection;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.interceptor.TransactionAspectSupport;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Adds the rules of a listener with an inbox, so that both need only one application. */
abstract class InboxContract extends PublishContract {
  private final AtomicInteger calls = new AtomicInteger();

  /** Sends each text with itself as its ID, and waits until all are handled. */
  void send(String queue, String... texts) {
    try (var publisher = messaging.publisher(queue, Codec.text()).identifiedBy(id -> id).open()) {
      publisher.publishAll(List.of(texts));
    }
    messaging.awaitIdle();
  }

  void atTheFirstCall(LedgerService.Step step) {
    listeners.then(
        delivery -> {
          if (calls.incrementAndGet() == 1) {
            step.run(delivery);
          }
        });
  }

  void assertBookedOnce(String... texts) {
    assertThat(published()).containsExactlyInAnyOrder(texts);
    assertThat(books.all()).containsExactlyInAnyOrder(texts);
  }

  void assertBookedAtTheSecondCall() {
    assertBookedOnce("a");
    assertThat(calls).hasValue(2);
  }

  @ParameterizedTest
  @ValueSource(strings = {"payments", "annotated", "batches"})
  void duplicate_isSkipped(String queue) {
    send(queue, "a");
    send(queue, "a");
    send(queue, "b");

    assertBookedOnce("a", "b");
  }

  @ParameterizedTest
  @ValueSource(strings = {"payments", "annotated", "batches"})
  void checkedException_rollsBack(String queue) {
    atTheFirstCall(
        delivery -> {
          delivery.ack();
          throw new IOException("caused by the test");
        });

    send(queue, "a");

    assertBookedAtTheSecondCall();
  }

  @ParameterizedTest
  @ValueSource(strings = {"payments", "annotated", "batches"})
  void retry_rollsBack(String queue) {
    atTheFirstCall(Delivery::retry);

    send(queue, "a");

    assertBookedAtTheSecondCall();
  }

  @Test
  void deadLetter_rollsBack_soThatAReplayIsHandled() {
    atTheFirstCall(delivery -> delivery.deadLetter("caused by the test"));

    send("payments", "a");
    assertThat(Setups.texts(messaging, "dead")).containsExactly("a");
    assertThat(books.all()).isEmpty();
    send("payments", "a");

    assertBookedAtTheSecondCall();
  }

  @Test
  void transactionThatIsMarkedForRollback_isRetried() {
    atTheFirstCall(
        delivery -> TransactionAspectSupport.currentTransactionStatus().setRollbackOnly());

    send("annotated", "a");

    assertBookedAtTheSecondCall();
  }

  @Test
  void failureAtTheCommit_isRetried() {
    atTheFirstCall(
        delivery -> {
          Booking tooEarly = new Booking("first");
          Booking sameId = new Booking("second");
          sameId.id = tooEarly.id;
          new JdbcTemplate(dataSource).update("insert into bookings values (?, '')", tooEarly.id);
          books.add(sameId);
        });

    send("payments", "a");

    assertBookedAtTheSecondCall();
  }

  @Test
  void commit_waitsForAPlainPublisher_evenOfAnEventListener() {
    assertCommitWaitsFor(publish -> events.publishEvent(new LedgerService.BeforeCommit(publish)));
    assertBookedOnce("a");
  }

  /** Lets the listener arrange a publish, whose first attempt is nacked. */
  void assertCommitWaitsFor(Consumer<Runnable> arrangement) {
    try (var plain = messaging.publisher("plain", Codec.text()).open()) {
      var nacked = new AtomicBoolean();
      messaging.outcomes(
          message ->
              message.messageId() == null && !nacked.getAndSet(true)
                  ? new PublishOutcome.Nacked(message, "caused by the test")
                  : new PublishOutcome.Confirmed());
      Runnable publish =
          () -> {
            var unused = plain.publishAsync("mail");
          };
      listeners.then(delivery -> arrangement.accept(publish));

      send("payments", "a");

      assertThat(nacked).isTrue();
      assertThat(Setups.texts(messaging, "plain")).containsExactly("mail");
    }
  }

  @Test
  void transaction_hasTheIsolationAndTheTimeoutOfTheMethod() {
    List<Integer> seen = new ArrayList<>();
    listeners.then(
        delivery -> {
          var holder = (ConnectionHolder) TransactionSynchronizationManager.getResource(dataSource);
          seen.add(holder.getConnection().getTransactionIsolation());
          seen.add(holder.getTimeToLiveInSeconds());
        });

    send("annotated", "a");

    assertThat(seen).hasSize(2).startsWith(Connection.TRANSACTION_SERIALIZABLE);
    assertThat(seen.get(1)).isBetween(300, 600);
  }

  @Test
  void badMessageInABatch_rollsBackOnlyItsOwnWork() {
    listeners.then(
        delivery -> {
          if (delivery.value().equals("bad")) {
            throw new IllegalArgumentException("caused by the test");
          }
        });

    send("batches", "a", "b", "a", "bad", "c");

    assertBookedOnce("a", "b", "c");
    assertThat(Setups.texts(messaging, "dead")).containsExactly("bad");
  }

  @Test
  void sixteenHandlers_leaveTwoOfTenConnections_forNewTransactions() {
    String[] texts = IntStream.range(0, 60).mapToObj(i -> "p" + i).toArray(String[]::new);
    var running = new AtomicInteger();
    var most = new AtomicInteger();
    var eightRun = new CountDownLatch(8);
    listeners.then(
        delivery -> {
          most.accumulateAndGet(running.incrementAndGet(), Math::max);
          eightRun.countDown();
          eightRun.await();
          transaction(Propagation.REQUIRES_NEW).executeWithoutResult(status -> books.all());
          running.decrementAndGet();
        });

    send("payments", texts);

    assertBookedOnce(texts);
    assertThat(most).hasValue(8);
  }

  @Test
  void handlerOfAConsumerBean_alsoRunsInATransactionOfSpring() {
    try (var withoutIds = messaging.publisher("own-ids", Codec.text()).open()) {
      for (String each : List.of("a", "a", "b")) {
        withoutIds.publish(each);
        messaging.awaitIdle();
      }
    }

    assertThat(books.all()).containsExactlyInAnyOrder("a", "b");
  }
}
