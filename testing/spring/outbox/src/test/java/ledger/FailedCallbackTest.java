package ledger;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Codec;
import io.floatvalve.spring.FloatvalveListener;
import io.floatvalve.test.InMemoryMessaging;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.TransactionTimedOutException;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/**
 * Spring does not roll back if a callback throws a {@code TransactionException} before the commit.
 * It then switches auto-commit back on, which commits.
 */
final class FailedCallbackTest {
  private static void failBeforeTheCommit() {
    TransactionSynchronizationManager.registerSynchronization(
        new TransactionSynchronization() {
          @Override
          public void beforeCommit(boolean readOnly) {
            throw new TransactionTimedOutException("caused by the test");
          }
        });
  }

  static class Ledger {
    final AtomicInteger calls = new AtomicInteger();
    @Autowired JdbcTemplate database;

    @FloatvalveListener(value = "payments", inbox = true)
    void book(String payment) {
      database.update("insert into bookings values (?)", payment);
      if (calls.incrementAndGet() == 1) {
        failBeforeTheCommit();
      }
    }
  }

  @Test
  void inbox_rollsBack() {
    Setups.inMemory()
        .withBean(Ledger.class)
        .withPropertyValues("floatvalve.defaults.consumer.retry-delays=1ms")
        .run(
            context -> {
              var database = context.getBean(JdbcTemplate.class);
              var messaging = context.getBean(InMemoryMessaging.class);
              database.execute("create table bookings (text varchar)");

              messaging
                  .publisher("payments", Codec.text())
                  .identifiedBy(id -> id)
                  .open()
                  .publish("a");
              messaging.awaitIdle();

              assertThat(context.getBean(Ledger.class).calls).hasValue(2);
              assertThat(database.queryForList("select text from bookings", String.class))
                  .containsExactly("a");
            });
  }

  @Test
  void nothing_staysOnTheThread() {
    Setups.inMemory()
        .run(
            context -> {
              var transaction = context.getBean(TransactionTemplate.class);

              assertThatThrownBy(() -> transaction.executeWithoutResult(s -> failBeforeTheCommit()))
                  .isInstanceOf(TransactionTimedOutException.class);

              assertThat(TransactionSynchronizationManager.getResourceMap()).isEmpty();
            });
  }
}
