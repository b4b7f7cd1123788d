package ledger;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.test.context.TestPropertySource;
import org.springframework.transaction.annotation.Propagation;

@TestPropertySource(
    properties = {PublishContract.WITHOUT_JPA, PublishContract.WITHOUT_REPOSITORIES})
class JdbcTest extends InboxContract {
  @Test
  void rollbackToASavepoint_takesBackOnlyItsMessages() {
    assertThat(manager).isInstanceOf(JdbcTransactionManager.class);

    commit(
        () -> {
          transaction(Propagation.NESTED).executeWithoutResult(status -> receipts.publish("a"));
          transaction(Propagation.NESTED)
              .executeWithoutResult(
                  status -> {
                    receipts.publish("b");
                    status.setRollbackOnly();
                  });
          receipts.publish("c");
        });

    assertThat(published()).containsExactly("a", "c");
  }
}
