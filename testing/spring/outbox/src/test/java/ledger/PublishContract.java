package ledger;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.floatvalve.jdbc.Outbox;
import io.floatvalve.jdbc.OutboxPublisher;
import io.floatvalve.test.InMemoryMessaging;
import java.io.IOException;
import java.sql.Connection;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.UnexpectedRollbackException;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/**
 * The rules of an outbox publisher in Spring's transactions, on a pool of ten without auto-commit.
 */
@SpringBootTest(
    classes = LedgerService.class,
    properties = {
      "spring.datasource.hikari.auto-commit=false",
      "spring.flyway.enabled=false",
      "spring.liquibase.enabled=false",
      "spring.jpa.hibernate.ddl-auto=none",
      "floatvalve.defaults.consumer.retry-delays=1ms"
    })
@DirtiesContext
abstract class PublishContract {
  static final String WITHOUT_JPA =
      "spring.autoconfigure.exclude="
          + "org.springframework.boot.autoconfigure.orm.jpa.HibernateJpaAutoConfiguration,"
          + "org.springframework.boot.hibernate.autoconfigure.HibernateJpaAutoConfiguration";
  static final String WITHOUT_REPOSITORIES = "spring.data.jpa.repositories.enabled=false";

  @Autowired InMemoryMessaging messaging;
  @Autowired Outbox outbox;
  @Autowired OutboxPublisher<String> receipts;
  @Autowired LedgerService.Books books;
  @Autowired LedgerService.Listeners listeners;
  @Autowired PlatformTransactionManager manager;
  @Autowired DataSource dataSource;
  @Autowired ApplicationEventPublisher events;

  @BeforeEach
  void clear() {
    books.clear();
    listeners.then(delivery -> {});
  }

  @AfterEach
  void reset() {
    messaging.reset();
  }

  List<String> published() {
    return Setups.texts(messaging, "receipts");
  }

  TransactionTemplate transaction(Propagation propagation) {
    var template = new TransactionTemplate(manager);
    template.setPropagationBehavior(propagation.value());
    return template;
  }

  void commit(Runnable work) {
    transaction(Propagation.REQUIRED).executeWithoutResult(status -> work.run());
  }

  void rollBack(Runnable work) {
    transaction(Propagation.REQUIRED)
        .executeWithoutResult(
            status -> {
              work.run();
              status.setRollbackOnly();
            });
  }

  @Test
  void message_leavesOnlyIfItsTransactionCommits() {
    rollBack(() -> receipts.publish("rolled back"));
    commit(
        () -> {
          books.add("a");
          receipts.publish("a");
          receipts.publishAll(List.of("b", "c"));
          assertThat(published()).isEmpty();
        });

    assertThat(published()).containsExactly("a", "b", "c");
    assertThat(books.all()).containsExactly("a");
    assertThat(TransactionSynchronizationManager.getResourceMap()).isEmpty();
  }

  @Test
  void withoutATransaction_publishThrows() {
    Runnable refused =
        () ->
            assertThatThrownBy(() -> receipts.publish("a"))
                .isInstanceOf(IllegalStateException.class)
                .hasMessageContaining("@Transactional");

    refused.run();
    transaction(Propagation.SUPPORTS)
        .executeWithoutResult(
            status -> {
              assertThat(books.all()).isEmpty(); // binds a connection to the thread
              refused.run();
            });
    commit(() -> transaction(Propagation.NOT_SUPPORTED).executeWithoutResult(s -> refused.run()));
    commit(() -> CompletableFuture.runAsync(refused).join());
  }

  @Test
  void readOnlyTransaction_cannotPublish() {
    var reading = transaction(Propagation.REQUIRED);
    reading.setReadOnly(true);

    assertThatThrownBy(() -> reading.executeWithoutResult(status -> receipts.publish("a")))
        .hasMessageContaining("the transaction is read-only, but");
  }

  @Test
  void newTransactionWithinAnother_hasItsOwnMessages() {
    rollBack(
        () -> {
          receipts.publish("before");
          transaction(Propagation.REQUIRES_NEW)
              .executeWithoutResult(s -> receipts.publish("inner"));
          receipts.publish("after");
        });

    assertThat(published()).containsExactly("inner");
  }

  @Test
  void transactionOfAnotherDatabase_doesNotCount_butKeepsTheOwnOneAlive() {
    try (var other = Setups.newDatabase()) {
      var otherManager = new JdbcTransactionManager(other);
      var inOther = new TransactionTemplate(otherManager);

      inOther.executeWithoutResult(
          status -> {
            assertThat(books.all()).isEmpty(); // binds a connection to the thread
            assertThatThrownBy(() -> receipts.publish("lost"))
                .hasMessageContaining("no transaction");
            Connection bound = DataSourceUtils.getConnection(dataSource);
            assertThatThrownBy(() -> receipts.publish(bound, "lost"))
                .hasMessageContaining("no transaction");
          });
      commit(() -> inOther.executeWithoutResult(status -> receipts.publish("kept")));
    }

    assertThat(published()).containsExactly("kept");
  }

  @Test
  void afterTheCommit_publishThrows_alsoInAMethodThatJoins() {
    List<Throwable> thrown = new ArrayList<>();

    commit(
        () -> {
          Connection connection = DataSourceUtils.getConnection(dataSource);
          Setups.afterCommit(
              () -> {
                thrown.add(catchThrowable(() -> receipts.publish("a")));
                thrown.add(catchThrowable(() -> receipts.publish(connection, "b")));
                thrown.add(catchThrowable(() -> commit(() -> receipts.publish("c"))));
              });
        });

    assertThat(thrown)
        .hasSize(3)
        .allSatisfy(each -> assertThat(each).hasMessageContaining("has already ended"));
  }

  @Test
  void eventListenerAfterTheCommit_causesAnErrorThatNamesTheOtherPhase() {
    try (Log log = Log.open()) {
      commit(() -> events.publishEvent(new LedgerService.AfterCommit(() -> receipts.publish("a"))));

      assertThat(log.lines())
          .singleElement()
          .asString()
          .contains("ERROR", "receipts", "BEFORE_COMMIT");
    }
    assertThat(published()).isEmpty();
  }

  @Test
  void eventListeners_canPublishBeforeTheCommit_orInANewTransaction() {
    Runnable inNew =
        () ->
            transaction(Propagation.REQUIRES_NEW).executeWithoutResult(s -> receipts.publish("b"));

    commit(
        () -> {
          events.publishEvent(new LedgerService.AfterCommit(inNew));
          events.publishEvent(new LedgerService.BeforeCommit(() -> receipts.publish("a")));
        });

    assertThat(published()).containsExactly("a", "b");
  }

  private void bookInTransaction(String text, boolean fails) {
    Throwable thrown =
        catchThrowable(
            () ->
                outbox.inTransaction(
                    connection -> {
                      books.add(text);
                      receipts.publish(connection, text);
                      if (fails) {
                        throw new IOException("caused by the test");
                      }
                    }));
    assertThat(thrown == null ? null : thrown.getClass())
        .isEqualTo(fails ? IOException.class : null);
  }

  @Test
  void inTransaction_beginsOrJoinsOneOfSpring() {
    bookInTransaction("alone", false);
    bookInTransaction("checked exception", true);
    rollBack(() -> bookInTransaction("joined", false));
    assertThatThrownBy(() -> commit(() -> bookInTransaction("caught", true)))
        .isInstanceOf(UnexpectedRollbackException.class);
    commit(() -> Setups.afterCommit(() -> bookInTransaction("after a commit", false)));

    assertThat(published()).containsExactly("alone", "after a commit");
    assertThat(books.all()).containsExactlyInAnyOrder("alone", "after a commit");
  }
}
