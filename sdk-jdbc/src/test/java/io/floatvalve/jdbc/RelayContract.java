package io.floatvalve.jdbc;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.Health;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.test.InMemoryMessaging;
import io.floatvalve.testkit.DatabaseProduct;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** The rules by which committed rows reach the broker. */
abstract class RelayContract extends OutboxFixture {
  private static final String POLL = "route from ";

  RelayContract(DatabaseProduct product) {
    super(product);
  }

  @Test
  void nackedMessage_isNotOvertakenByItsKey() throws Exception {
    Set<String> tried = ConcurrentHashMap.newKeySet();
    nack(value -> value.endsWith(":3") && tried.add(value));

    commit(numbered("a", 10));

    awaitEmptyTable();
    assertThat(arrived("orders")).isEqualTo(numbered("a", 10));
  }

  @Test
  void rowThatCommitsAfterLaterOnes_isSent_andDoesNotStopThem() throws Exception {
    try (Connection slow = database.begin()) {
      orders.publish(slow, "first");
      commit("b:1", "c:1", "d:1", "e:1", "f:1");
      awaitEmptyTable();
      slow.commit();
    }

    awaitEmptyTable();
    assertThat(arrived("orders")).hasSize(6).endsWith("first");
  }

  @Test
  void publishersOfOneDestination_shareTheOrder() throws Exception {
    var cancellations =
        outbox.open(
            messaging.publisher("orders", Codec.text()).name("other").keyedBy(value -> "a"));
    nack("a:placed"::equals);
    commit("a:placed");
    outbox.inTransaction(connection -> cancellations.publish("cancelled"));
    messaging.awaitIdle();
    nack(value -> false);

    messaging.awaitIdle();
    assertThat(arrived("orders")).containsExactly("a:placed", "cancelled");
  }

  @Test
  void awaitIdle_alsoRetriesARowThatIsJustFailing() throws Exception {
    CountDownLatch failing = new CountDownLatch(1);
    nack(
        value -> {
          failing.countDown();
          LockSupport.parkNanos(Duration.ofMillis(100).toNanos());
          return true;
        });
    commit("a:1");
    failing.await();
    nack(value -> false);

    messaging.awaitIdle();

    assertThat(arrived("orders")).containsExactly("a:1");
  }

  @Test
  void failingRow_holdsBackOnlyItsKey_isReported_andIsTriedAgain() throws Exception {
    nack(value -> value.endsWith("private"));
    outbox.inTransaction(
        connection -> orders.publish("customer:private", message -> message.messageId("e-17")));
    commit("customer:later", "b:1", "no key, private", "no key");

    eventually()
        .until(() -> metric("floatvalve.outbox.failing") == 2 && arrived("orders").size() == 2);
    eventually().until(() -> database.count("floatvalve_outbox where attempts >= 2") == 2);
    assertThat(arrived("orders")).containsExactly("b:1", "no key");
    assertThat(messaging.health().status()).isEqualTo(Health.Status.DEGRADED);
    assertThat(codes(messaging)).containsExactly("outbox-failing");
    assertThat(messaging.explain())
        .contains("queue(orders)", "2 rows with the error REFUSED")
        .doesNotContain("private", "customer");
    assertThat(database.column("select error from floatvalve_outbox where message_id = 'e-17'"))
        .containsExactly("REFUSED");

    nack(value -> false);
    awaitEmptyTable();
    assertThat(arrived("orders")).containsSubsequence("customer:private", "customer:later");
  }

  @Test
  void operator_canDeleteAFailingRow_andADamagedOneStaysToo() throws Exception {
    nack("a:bad"::equals);
    commit("a:bad", "a:good");
    messaging.awaitIdle();
    database.execute("update floatvalve_outbox set message = 'damaged' where error is not null");
    eventually().until(() -> database.count("floatvalve_outbox where error = 'UNREADABLE'") == 1);

    database.execute("delete from floatvalve_outbox where error is not null");

    awaitEmptyTable();
    assertThat(arrived("orders")).containsExactly("a:good");
  }

  @Test
  void outage_marksNoRow() throws Exception {
    AtomicInteger tries = new AtomicInteger();
    List<Reason> reasons = List.of(Reason.CONNECTION_LOST, Reason.TIMEOUT, Reason.NO_CONNECTION);
    messaging.outcomes(
        message ->
            new PublishOutcome.NotSent(message, reasons.get(tries.getAndIncrement() % 3), ""));
    commit("a:1", "b:1");

    eventually().until(() -> tries.get() > 6);

    assertThat(database.count("floatvalve_outbox where error is null")).isEqualTo(2);
    nack(value -> false);
    awaitEmptyTable();
  }

  @Test
  void silenceOfOnePartition_marksItsRows() throws Exception {
    messaging.outcomes(
        message ->
            text(message).startsWith("away")
                ? new PublishOutcome.NotSent(message, Reason.TIMEOUT, "")
                : new PublishOutcome.Confirmed());

    commit("away:1", "b:1");

    eventually().until(() -> database.count("floatvalve_outbox where error = 'TIMEOUT'") == 1);
  }

  @Test
  void keysBehindTheBacklogsOfOthers_doNotWaitForThem() throws Exception {
    List<String> all = new ArrayList<>(numbered("a", 1_500));
    all.addAll(numbered("b", 1_500));
    all.add("c:0");

    commit(all);

    awaitEmptyTable();
    assertThat(arrived("orders").indexOf("c:0")).isLessThan(500);
    assertThat(arrived("orders"))
        .filteredOn(value -> value.startsWith("b"))
        .isEqualTo(numbered("b", 1_500));
  }

  @Test
  void moreFailedRowsThanOneRead_doNotStopOthers() throws Exception {
    nack(value -> value.startsWith("bad"));
    commit(IntStream.range(0, 1_200).mapToObj(i -> "bad" + i + ":0").toList());
    commit(numbered("bad0", 1_200));

    commit("good:1");

    eventually().until(() -> arrived("orders").equals(List.of("good:1")));
  }

  @Test
  void rowsBehindALastingFailure_areParked_andReturnInTheirOrder() throws Exception {
    nack("a:bad"::equals);
    commit("a:bad");
    commit(numbered("a", 2_300));
    eventually().until(() -> database.count("floatvalve_outbox where error is not null") == 1);

    eventually()
        .until(
            () -> {
              // An attempt that was running may have set a long pause.
              database.execute(
                  "update floatvalve_outbox set attempts = 20, retry_at = 1 where retry_at > 0");
              return database.count("floatvalve_outbox where retry_at = 0") < 1_000;
            });

    commit("b:1");
    eventually().until(() -> arrived("orders").equals(List.of("b:1")));
    database.execute("delete from floatvalve_outbox where retry_at > 0");
    awaitEmptyTable();
    assertThat(arrived("orders").subList(1, 2_301)).isEqualTo(numbered("a", 2_300));
  }

  @Test
  void close_doesNotWaitForTheRowsOfOthers() throws Exception {
    messaging.outcomes(message -> new PublishOutcome.NotSent(message, Reason.CONNECTION_LOST, ""));
    Outbox other = Outbox.create(database.pool, messaging);
    other.close();
    var ofOther = publisher(other, "orders");
    other.inTransaction(connection -> ofOther.publish("a:1"));
    eventually().until(() -> messaging.explain().contains("1 destination"));

    assertThat(messaging.close(Duration.ofSeconds(20))).isTrue();

    assertThat(database.count("floatvalve_outbox")).isEqualTo(1);
  }

  @Test
  void largeRows_keepTheirPlace_andAreReadSingly() throws Exception {
    List<String> values =
        List.of("a:1", "a:" + "x".repeat(1 << 20), "a:3", "a:" + "y".repeat(9_000));

    commit(values);

    awaitEmptyTable();
    assertThat(arrived("orders")).isEqualTo(values);
    assertThat(database.statementsLike("select large_message")).isGreaterThanOrEqualTo(2);
  }

  @Test
  void newerRowWithAReusedId_isNotDeleted() throws Exception {
    AtomicBoolean first = new AtomicBoolean(true);
    database.hook =
        sql -> {
          if (sql.matches("delete .*floatvalve_outbox.*") && first.getAndSet(false)) {
            database.execute("update floatvalve_outbox set created = created + 1");
          }
        };

    commit("a:1");

    awaitEmptyTable();
    assertThat(arrived("orders")).hasSize(2);
  }

  @Test
  void outageOfTheDatabaseAfterAConfirm_causesNoDuplicate() throws Exception {
    AtomicBoolean first = new AtomicBoolean(true);
    database.hook =
        sql -> {
          if (sql.matches("delete .*floatvalve_outbox.*") && first.getAndSet(false)) {
            throw new SQLException("gone", "08006");
          }
        };

    commit("a:1", "a:2");

    awaitEmptyTable();
    assertThat(arrived("orders")).containsExactly("a:1", "a:2");
  }

  @Test
  void commit_wakesTheRelayWithoutAPoll() throws Exception {
    commit("warm");
    awaitEmptyTable();
    AtomicBoolean frozen = new AtomicBoolean();
    AtomicBoolean over = new AtomicBoolean();
    database.hook =
        sql -> {
          if (sql.contains(POLL)) {
            frozen.set(true);
            eventually().forever().untilTrue(over);
          }
        };
    eventually().untilTrue(frozen);

    try {
      for (int sent = 2; sent <= 4; sent++) {
        commit("a:" + sent);
        int expected = sent;
        eventually().until(() -> arrived("orders").size() == expected);
      }
    } finally {
      over.set(true);
    }
  }

  @Test
  void relay_holdsNoConnectionWhileItWaitsForTheBroker() throws Exception {
    AtomicBoolean free = new AtomicBoolean();
    messaging.outcomes(
        message -> {
          eventually().until(() -> database.pool.getHikariPoolMXBean().getActiveConnections() == 0);
          free.set(true);
          return new PublishOutcome.Confirmed();
        });

    commit("a:1");

    eventually().untilTrue(free);
  }

  @Test
  void idlePublishers_addNoStatements() throws Exception {
    IntStream.range(0, 30).forEach(i -> publisher(outbox, "queue" + i));
    eventually().until(() -> messaging.explain().contains("31 destinations"));
    commit("last");
    awaitEmptyTable();
    long before = database.statementsLike(POLL);
    eventually().until(() -> database.statementsLike(POLL) > before + 3);
    database.statements.clear();

    eventually().until(() -> database.statementsLike("floatvalve_lease") >= 2);

    assertThat(database.statementsLike("floatvalve_lease")).isLessThan(20);
    assertThat(database.statementsLike("where route = ")).isLessThan(20);
  }

  @Test
  void secondInstance_sendsNoDuplicates_andTakesOverAtAClose() throws Exception {
    commit("first");
    awaitEmptyTable();
    Outbox second = Outbox.create(database.pool, messaging);
    var ofSecond = publisher(second, "orders");
    for (String value : numbered("a", 100)) {
      second.inTransaction(connection -> ofSecond.publish(value));
    }
    awaitEmptyTable();
    List<String> holder = database.column("select holder from floatvalve_lease");

    outbox.close();

    assertThat(database.column("select holder from floatvalve_lease")).isNotEqualTo(holder);
    commit("stored after the close");
    awaitEmptyTable();
    assertThat(arrived("orders")).hasSize(102).containsSequence(numbered("a", 100));
  }

  @Test
  void shortJob_takesTheEndedLeaseOfADeadInstance_andSendsBeforeItCloses() throws Exception {
    commit("first");
    outbox.close();
    database.execute("update floatvalve_lease set holder = 42, expires = expires + 1500000");
    outbox = Outbox.create(database.pool, messaging);
    orders = publisher(outbox, "orders");
    commit(numbered("a", 50));

    outbox.close();

    assertThat(arrived("orders")).hasSize(51);
    assertThat(database.count("floatvalve_outbox")).isZero();
  }

  @Test
  void closeOfMessaging_sendsWhatIsDue_withoutWaitingForFailingRows() throws Exception {
    nack(value -> value.startsWith("bad"));
    List<String> all = new ArrayList<>(List.of("bad:1", "bad:2"));
    all.addAll(numbered("a", 2_500));
    commit(all);

    assertThat(messaging.close(Duration.ofMinutes(1))).isTrue();

    assertThat(database.count("floatvalve_outbox")).isEqualTo(2);
  }

  @Test
  void rowsWithoutAPublisher_areSentByAPlainOne() throws Exception {
    commit("first");
    outbox.close();
    commit("a:1", "a:2");
    database.execute("update floatvalve_lease set expires = expires - 10000000");

    outbox = Outbox.create(database.pool, messaging);

    awaitEmptyTable();
    assertThat(arrived("orders")).containsExactly("first", "a:1", "a:2");
  }

  @Test
  void rowsOfAnotherBroker_areLeftAlone_andReportedWithoutARelay() throws Exception {
    outbox.close();
    commit("a:1");
    database.execute("update floatvalve_outbox set created = created - 60000000");
    try (InMemoryMessaging other = InMemoryMessaging.create()) {
      Outbox ofOther = Outbox.create(database.pool, other);
      var same = ofOther.open(other.publisher("orders", Codec.text()));
      ofOther.inTransaction(connection -> same.publish("own"));

      other.awaitIdle();

      assertThat(other.messages("orders")).extracting(OutboxFixture::text).containsExactly("own");
      eventually().until(() -> codes(other).equals(List.of("outbox-not-relayed")));
    }
  }

  @Test
  void oldRows_areReported_andCountInTheLatency() throws Exception {
    messaging.outcomes(message -> new PublishOutcome.NotSent(message, Reason.CONNECTION_LOST, ""));
    commit("a:1", "a:2");
    database.execute("update floatvalve_outbox set created = created - 60000000");

    eventually().until(() -> codes(messaging).equals(List.of("outbox-behind")));
    assertThat(metric("floatvalve.outbox.rows")).isEqualTo(2);
    assertThat(metric("floatvalve.outbox.oldest.seconds")).isGreaterThanOrEqualTo(60);

    nack(value -> false);
    awaitEmptyTable();
    assertThat(metric("floatvalve.publisher.latency.sum.seconds")).isGreaterThan(118);
  }

  @Test
  void reset_emptiesTheTables() throws Exception {
    var unused =
        messaging.consumer("orders", Codec.text()).start(outbox.inbox((delivery, c) -> {}));
    nack("bad:1"::equals);
    commit("bad:1", "good:1");
    messaging.awaitIdle();
    assertThat(database.count("floatvalve_outbox, floatvalve_inbox")).isEqualTo(1);

    messaging.reset();

    assertThat(database.count("floatvalve_outbox") + database.count("floatvalve_inbox")).isZero();
  }
}
