package io.floatvalve.jdbc;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Codec;
import io.floatvalve.Message;
import io.floatvalve.MessagingException;
import io.floatvalve.PublishException;
import io.floatvalve.testkit.DatabaseProduct;
import java.io.IOException;
import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;

/** What a call stores, and what it refuses. */
abstract class CallContract extends OutboxFixture {
  CallContract(DatabaseProduct product) {
    super(product);
  }

  @Test
  void message_isPublishedIfAndOnlyIfItsTransactionCommits() throws Exception {
    try (Connection open = database.begin()) {
      orders.publish(open, "rolled back");
      commit("beside it");
      messaging.awaitIdle();
      open.rollback();
      orders.publish(open, "committed");
      open.commit();
    }
    assertThatThrownBy(
            () ->
                outbox.inTransaction(
                    connection -> {
                      orders.publish("thrown");
                      throw new IOException("checked");
                    }))
        .isInstanceOf(IOException.class);

    awaitEmptyTable();
    assertThat(arrived("orders")).containsExactly("beside it", "committed");
  }

  @Test
  void message_getsAnIdUnlessItHasOne() throws Exception {
    outbox.inTransaction(
        connection -> {
          orders.publish("a:1", message -> message.messageId("own"));
          orders.publishAll(List.of("a:2", "a:3"));
        });

    messaging.awaitIdle();
    assertThat(messaging.messages("orders"))
        .extracting(Message::messageId)
        .startsWith("own")
        .hasSize(3)
        .doesNotContainNull()
        .doesNotHaveDuplicates();
  }

  @Test
  void allPropertiesAndTypesOfHeaders_arriveAsFromAPlainPublisher() throws Exception {
    Message message =
        Message.builder(new byte[] {0, -1, 7})
            .key("Müller'); --\0😀")
            .messageId("id\0'😀" + "x".repeat(300))
            .contentType("a/b")
            .contentEncoding("none")
            .type("type")
            .appId("app")
            .correlationId("correlation")
            .replyTo("reply")
            .timestamp(Instant.ofEpochSecond(1_700_000_000, 5))
            .priority(0)
            .expiration(Duration.ofHours(1))
            .persistent(false)
            .mandatory(false)
            .header("scalars", List.of(true, (byte) 1, (short) 2, 3, 4L, 5.5f, 6.25, "7"))
            .header("nested", Map.of("decimal", new BigDecimal("1.50"), "time", Instant.EPOCH))
            .header("bytes", new byte[] {1, 2})
            .build();
    messaging.publisher("plain").open().publish(message);
    outbox.inTransaction(connection -> orders.publish(message));
    outbox.inTransaction(connection -> orders.publish(Message.tombstone("gone")));

    messaging.awaitIdle();
    assertThat(messaging.messages("orders").get(0))
        .usingRecursiveComparison()
        .isEqualTo(messaging.messages("plain").get(0));
    assertThat(messaging.messages("orders").get(1).isTombstone()).isTrue();
  }

  @Test
  void nameOfADestination_staysText() throws Exception {
    String queue = "ü'); drop table floatvalve_outbox; -- %s ? ";
    var odd = publisher(outbox, queue);
    var similar = publisher(outbox, queue.strip());

    outbox.inTransaction(connection -> odd.publish("one"));
    outbox.inTransaction(connection -> similar.publish("two"));

    messaging.awaitIdle();
    assertThat(arrived(queue)).containsExactly("one");
    assertThat(arrived(queue.strip())).containsExactly("two");
  }

  @Test
  void withoutATransaction_publishThrows() throws Exception {
    try (Connection connection = database.pool.getConnection()) {
      assertThatThrownBy(() -> orders.publish(connection, "a"))
          .isInstanceOf(IllegalStateException.class)
          .hasMessageContaining("auto-commit");
    }
    assertThatThrownBy(() -> orders.publish("a"))
        .isInstanceOf(IllegalStateException.class)
        .hasMessageContaining("inTransaction");

    messaging.awaitIdle();
    assertThat(arrived("orders")).isEmpty();
  }

  @Test
  void inATransactionOfAnotherDatabase_publishThrows() throws Exception {
    try (TestDatabase other = TestDatabase.withTables(product);
        Connection connection = other.begin()) {
      assertThatThrownBy(() -> orders.publish(connection, "a"))
          .isInstanceOf(IllegalStateException.class)
          .hasMessageContaining("another URL")
          .hasMessageNotContaining("jdbc:");
      connection.commit();

      assertThat(other.count("floatvalve_outbox")).isZero();
    }
  }

  @Test
  void transactionInATenantsSchema_storesWhereTheRelayLooks() throws Exception {
    String tenant = "TENANT_" + System.nanoTime();
    database.execute("create schema " + tenant);
    boolean hasCatalogs = product == DatabaseProduct.MYSQL || product == DatabaseProduct.MARIADB;
    try (Connection connection = database.begin()) {
      String before = hasCatalogs ? database.name : connection.getSchema();
      String use = hasCatalogs ? "use " : product == null ? "set schema " : "set search_path to ";
      TestDatabase.execute(connection, use + tenant);
      orders.publish(connection, "a");
      TestDatabase.execute(connection, use + before);
      connection.commit();
    }

    messaging.awaitIdle();
    assertThat(arrived("orders")).containsExactly("a");
  }

  @Test
  void invalidOrTooLargeMessage_throwsAndStoresNothingOfItsCall() throws Exception {
    var bytes = outbox.open(messaging.publisher("orders", Codec.bytes()));

    outbox.inTransaction(
        connection -> {
          assertThatThrownBy(() -> bytes.publishAll(List.of(new byte[1], new byte[17 << 20])))
              .isInstanceOf(PublishException.class)
              .hasMessageContaining("17825792 bytes");
          assertThatThrownBy(() -> orders.publish("a", message -> message.key("\uD800")))
              .isInstanceOf(PublishException.class);
        });

    messaging.awaitIdle();
    assertThat(arrived("orders")).isEmpty();
  }

  @Test
  void nestedWork_joinsTheTransaction_whichCannotCommitAfterItsFailure() throws Exception {
    assertThatThrownBy(
            () ->
                outbox.inTransaction(
                    outer -> {
                      commit("inner");
                      assertThatThrownBy(
                              () ->
                                  outbox.inTransaction(
                                      inner -> {
                                        throw new IOException("failed");
                                      }))
                          .isInstanceOf(IOException.class);
                    }))
        .hasMessageContaining("nested");

    messaging.awaitIdle();
    assertThat(arrived("orders")).isEmpty();
  }

  @Test
  void missingTable_stopsTheStart_andACall() throws Exception {
    try (TestDatabase empty = new TestDatabase(product, config -> {})) {
      assertThatThrownBy(() -> Outbox.create(empty.pool, messaging))
          .isInstanceOf(MessagingException.class)
          .hasMessageContainingAll("io/floatvalve/jdbc/schema-", "createTables");
    }
    database.execute("drop table floatvalve_outbox");

    assertThatThrownBy(() -> commit("a")).hasMessageContaining("createTables");
  }

  @Test
  void simultaneousStarts_allCreateTheTables() throws Exception {
    try (TestDatabase empty = new TestDatabase(product, config -> {})) {
      int instances = 8;
      CountDownLatch together = new CountDownLatch(instances);
      empty.hook =
          sql -> {
            if (sql.contains("create table")) {
              together.countDown();
              awaitAll(together);
            }
          };
      List<FutureTask<Integer>> starts = new ArrayList<>();
      for (int i = 0; i < instances; i++) {
        starts.add(
            new FutureTask<>(
                () -> {
                  Outbox.createTables(empty.watched);
                  return empty.count("floatvalve_outbox, floatvalve_inbox, floatvalve_lease");
                }));
        new Thread(starts.get(i)).start();
      }
      for (FutureTask<Integer> each : starts) {
        assertThat(each.get()).isZero();
      }

      empty.statements.clear();
      Outbox.createTables(empty.watched);
      assertThat(empty.statementsLike("create ")).isZero();
    }
  }

  @Test
  void unreachableDatabase_doesNotStopTheStart() throws Exception {
    outbox.close();
    database.down = true;
    outbox = Outbox.create(database.watched, messaging);
    orders = publisher(outbox, "orders");
    assertThat(codes(messaging)).containsExactly("outbox-database");
    assertThat(messaging.explain()).doesNotContain("secret");

    database.down = false;
    commit("a");

    eventually().until(() -> arrived("orders").size() == 1 && codes(messaging).isEmpty());
  }

  @Test
  void smallPoolWithoutAutoCommitThatReadsUncommitted_publishesOnlyWhatIsCommitted()
      throws Exception {
    try (TestDatabase odd =
        new TestDatabase(
            product,
            config -> {
              config.setAutoCommit(false);
              config.setMaximumPoolSize(2);
              config.setTransactionIsolation("TRANSACTION_READ_UNCOMMITTED");
            })) {
      Outbox.createTables(odd.pool);
      try (Outbox other = Outbox.create(odd.pool, messaging);
          Connection open = odd.begin()) {
        var events = publisher(other, "events");
        events.publish(open, "uncommitted");
        CompletableFuture.runAsync(() -> commitTo(other, events, "committed")).get();

        eventually().until(() -> !arrived("events").isEmpty());
        open.rollback();
      }
      assertThat(arrived("events")).containsExactly("committed");
      assertThat(odd.count("floatvalve_outbox")).isZero();
    }
  }

  private static void awaitAll(CountDownLatch latch) throws SQLException {
    try {
      latch.await();
    } catch (InterruptedException e) {
      throw new SQLException(e);
    }
  }

  private static void commitTo(Outbox of, OutboxPublisher<String> publisher, String value) {
    try {
      of.inTransaction(connection -> publisher.publish(value));
    } catch (SQLException e) {
      throw new IllegalStateException(e);
    }
  }
}
