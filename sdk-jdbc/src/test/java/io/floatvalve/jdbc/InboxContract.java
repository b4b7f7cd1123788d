package io.floatvalve.jdbc;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.MessageHandler;
import io.floatvalve.Publisher;
import io.floatvalve.testkit.DatabaseProduct;
import java.io.IOException;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The rules by which the work of a handler happens once. */
@SuppressWarnings("try") // some consumers are only started and closed
abstract class InboxContract extends OutboxFixture {
  private Publisher<String> payments;

  InboxContract(DatabaseProduct product) {
    super(product);
  }

  @BeforeEach
  void createBookings() throws SQLException {
    database.execute("create table bookings (payment varchar(50))");
    payments =
        messaging
            .publisher("payments", Codec.text())
            .keyedBy(OutboxFixture::keyOf)
            .identifiedBy(value -> "id of " + value)
            .open();
  }

  private ConsumerBuilder<String> consumer() {
    return messaging.consumer("payments", Codec.text()).deadLetter("dead");
  }

  private void book(Delivery<String> delivery, Connection connection) throws SQLException {
    try (PreparedStatement insert =
        connection.prepareStatement("insert into bookings values (?)")) {
      insert.setString(1, delivery.value());
      insert.executeUpdate();
    }
    orders.publish(connection, delivery.value());
  }

  private void handle(InboxHandler<String> handler) {
    var unused = consumer().start(outbox.inbox(handler));
    messaging.awaitIdle();
  }

  private void handleBatches(BatchInboxHandler<String> handler) {
    var unused =
        consumer()
            .orderedBy(Message::key)
            .concurrency(1)
            .startBatch(50, Duration.ofMinutes(1), outbox.batchInbox(handler));
    messaging.awaitIdle();
  }

  private void assertBookedOnce(String... values) throws SQLException {
    assertThat(database.column("select payment from bookings")).containsExactlyInAnyOrder(values);
    assertThat(arrived("orders")).containsExactlyInAnyOrder(values);
  }

  private List<String> reasonsOfDeadLetters() {
    List<String> reasons = new CopyOnWriteArrayList<>();
    var unused = messaging.deadLetters("dead").forEach(letter -> reasons.add(letter.reason()));
    return reasons;
  }

  @Test
  void duplicates_areSkipped_evenIfTheyRunAtTheSameTime() throws Exception {
    payments.publishAll(IntStream.range(0, 30).mapToObj(i -> "p" + i / 10).toList());

    handle(this::book);

    assertBookedOnce("p0", "p1", "p2");
    assertThat(metric("floatvalve.inbox.duplicates")).isEqualTo(27);
  }

  @Test
  void renamedConsumer_stillSkips_butAnotherSubscriptionOrSourceDoesNot() throws Exception {
    AtomicInteger calls = new AtomicInteger();
    InboxHandler<String> count = (delivery, connection) -> calls.incrementAndGet();
    for (ConsumerBuilder<String> each :
        List.of(consumer().name("old"), consumer().name("new"), consumer().subscription("audit"))) {
      try (MessageConsumer unused = each.start(outbox.inbox(count))) {
        payments.publish("p");
        messaging.awaitIdle();
      }
    }
    assertThat(calls).hasValue(2);

    var unused = messaging.consumer("other", Codec.text()).start(outbox.inbox(count));
    messaging.publisher("other", Codec.text()).open().publish("p", m -> m.messageId("id of p"));
    messaging.awaitIdle();
    assertThat(calls).hasValue(3);
  }

  @Test
  void retryAndDeadLetter_rollBack() throws Exception {
    Set<String> seen = ConcurrentHashMap.newKeySet();
    payments.publishAll(List.of("retry", "later", "dead"));

    handle(
        (delivery, connection) -> {
          book(delivery, connection);
          if (seen.add(delivery.value())) {
            switch (delivery.value()) {
              case "retry" -> delivery.retry();
              case "later" -> delivery.retryAfter(Duration.ofMinutes(1));
              default -> delivery.deadLetter("not yet");
            }
            assertThat(delivery.ack()).isFalse();
          }
        });
    assertBookedOnce("retry", "later");
    assertThat(reasonsOfDeadLetters()).containsExactly("not yet");

    var unused = messaging.deadLetters("dead").replay();
    messaging.awaitIdle();
    assertBookedOnce("retry", "later", "dead");
  }

  @Test
  void ackAndDiscard_waitForTheCommit_whichAnyExceptionPrevents() throws Exception {
    payments.publishAll(List.of("ack", "discard"));

    handle(
        (delivery, connection) -> {
          book(delivery, connection);
          assertThat(delivery.value().equals("ack") ? delivery.ack() : delivery.discard("old"))
              .isTrue();
          if (delivery.attempt() == 1) {
            throw new IOException("checked");
          }
        });

    assertBookedOnce("ack", "discard");
  }

  @Test
  void commit_waitsForAPlainPublish() throws Exception {
    payments.publish("p");
    Publisher<String> plain = messaging.publisher("plain", Codec.text()).open();
    nack("attempt 1"::equals);

    handle(
        (delivery, connection) -> {
          book(delivery, connection);
          var unused = plain.publishAsync("attempt " + delivery.attempt());
        });

    assertBookedOnce("p");
    assertThat(arrived("plain")).containsExactly("attempt 2");
  }

  @Test
  void transactionThatTheDatabaseHasRolledBack_failsTheAttempt() throws Exception {
    payments.publish("p");

    handle(
        (delivery, connection) -> {
          book(delivery, connection);
          if (delivery.attempt() == 1) {
            // PostgreSQL does this for any error, and the others for a deadlock.
            TestDatabase.execute(connection, "rollback");
          }
        });

    assertBookedOnce("p");
  }

  @Test
  void handler_cannotCommit_butMayCloseItsConnection() throws Exception {
    payments.publish("p");

    handle(
        (delivery, connection) -> {
          try (connection) {
            if (delivery.attempt() == 1) {
              connection.commit();
              throw new IOException("after the commit");
            }
            book(delivery, connection);
          }
        });

    assertBookedOnce("p");
  }

  @Test
  void rowThatAStatementHasCommitted_doesNotSkipTheRetry() throws Exception {
    payments.publish("p");

    handle(
        (delivery, connection) -> {
          if (delivery.attempt() == 1) {
            TestDatabase.execute(connection, "commit"); // as TRUNCATE does on MySQL
            throw new IOException("after the commit");
          }
          book(delivery, connection);
        });

    assertBookedOnce("p");
  }

  @Test
  void attemptThatHasTimedOut_doesNotCommit() throws Exception {
    payments.publish("p");
    CompletableFuture<Boolean> isDead = new CompletableFuture<>();
    CompletableFuture<Boolean> ended = new CompletableFuture<>();
    MessageHandler<String> inbox =
        outbox.inbox(
            (delivery, connection) -> {
              isDead.join();
              Thread.interrupted(); // like a driver that does not notice it
              book(delivery, connection);
            });
    var unused =
        consumer()
            .maxAttempts(1)
            .handlerTimeout(Duration.ofSeconds(2))
            .start(
                delivery -> {
                  try {
                    inbox.handle(delivery);
                  } finally {
                    ended.complete(true);
                  }
                });

    eventually().until(() -> arrived("dead").size() == 1);
    isDead.complete(true);

    ended.get();
    assertBookedOnce();
  }

  @Test
  void missingIdOrReusedId_isLikeAMessageThatCannotBeDecoded() throws Exception {
    payments.publish("placed", message -> message.messageId("order 7"));
    handle(this::book);

    payments.publish("cancelled", message -> message.messageId("order 7"));
    payments.publish("anonymous", message -> message.messageId(null));
    messaging.awaitIdle();

    assertBookedOnce("placed");
    assertThat(reasonsOfDeadLetters())
        .hasSize(2)
        .allSatisfy(
            reason ->
                assertThat(reason).contains("cannot be decoded", "Give each event its own ID"));
  }

  @Test
  void id_canComeFromThePayload() throws Exception {
    messaging.publisher("payments", Codec.text()).open().publishAll(List.of("p", "p", "q"));

    var unused = consumer().start(outbox.inbox(Delivery::value, this::book));

    messaging.awaitIdle();
    assertBookedOnce("p", "q");
  }

  @Test
  void batch_getsEachNewMessageOnce() throws Exception {
    List<String> calls = new CopyOnWriteArrayList<>();
    payments.publishAll(List.of("a:1", "a:1", "b:1"));
    handleBatches(
        (deliveries, connection) ->
            calls.add(deliveries.stream().map(Delivery::value).collect(Collectors.joining(" "))));

    payments.publishAll(List.of("a:1", "a:2", "b:1", "a:3", "a:2"));
    messaging.awaitIdle();

    assertThat(calls).containsExactly("a:1 b:1", "a:2 a:3");
    assertThat(metric("floatvalve.inbox.duplicates")).isEqualTo(4);
  }

  @Test
  void batchWithAFailure_rollsBack_andRunsSinglyInOrder() throws Exception {
    payments.publishAll(List.of("a:1", "a:retry", "a:3", "b:throw", "b:2"));
    payments.publish("c:anonymous", message -> message.messageId(null));
    payments.publishAll(List.of("d:1", "d:retry", "d:3"));

    handleBatches(this::bookAllButFirstAttempts);
    payments.publishAll(List.of("e:1", "e:retry", "e:3"));
    messaging.awaitIdle();

    assertBookedOnce(
        "a:1", "a:retry", "a:3", "b:throw", "b:2", "d:1", "d:retry", "d:3", "e:1", "e:retry",
        "e:3");
    assertThat(arrived("orders"))
        .containsSubsequence("a:1", "a:retry", "a:3")
        .containsSubsequence("b:throw", "b:2")
        .containsSubsequence("e:1", "e:retry", "e:3");
    assertThat(arrived("dead")).containsExactly("c:anonymous");
  }

  private void bookAllButFirstAttempts(List<Delivery<String>> deliveries, Connection connection)
      throws Exception {
    for (Delivery<String> each : deliveries) {
      book(each, connection);
      if (each.attempt() == 1 && each.value().endsWith("retry")) {
        each.retry();
      } else if (each.attempt() == 1 && each.value().endsWith("throw")) {
        throw new IOException("bad");
      }
    }
  }

  @Test
  void expiredRows_areDeletedInALoop_andOthersStay() throws Exception {
    payments.publish("kept");
    try (MessageConsumer unused = consumer().start(outbox.inbox(this::book))) {
      messaging.awaitIdle();
    }
    outbox.close();
    Outbox forgetful =
        Outbox.builder(database.pool, messaging).inboxRetention(Duration.ofMillis(1)).build();
    forgetful.close();
    payments.publishAll(numbered("a", 2_100));
    var unused =
        consumer()
            .startBatch(
                1_500, Duration.ofMillis(50), forgetful.batchInbox((all, connection) -> {}));
    eventually().until(() -> database.count("floatvalve_inbox") == 2_101);

    outbox = Outbox.create(database.pool, messaging);

    eventually().until(() -> database.count("floatvalve_inbox") == 1);
  }
}
