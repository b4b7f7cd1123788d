package ledger;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.Messaging;
import io.floatvalve.jdbc.Outbox;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** The warning for a plain publisher in a transaction, in a service without floatvalve-jdbc. */
final class PlainPublisherTest {
  interface Use {
    void run(Messaging messaging, TransactionTemplate transaction);
  }

  private static List<String> warningsOf(Use use) {
    List<String> lines = new ArrayList<>();
    Setups.inMemory()
        .withClassLoader(new FilteredClassLoader(Outbox.class))
        .run(
            context -> {
              try (Log log = Log.open()) {
                use.run(
                    context.getBean(Messaging.class), context.getBean(TransactionTemplate.class));
                lines.addAll(log.lines());
              }
            });
    return lines;
  }

  @Test
  void eachPublisherInAWritingTransaction_causesOneWarning() {
    List<String> warnings =
        warningsOf(
            (messaging, transaction) -> {
              var single = messaging.publisher("single", Codec.text()).open();
              var async = messaging.publisher("async", Codec.text()).open();
              var all = messaging.publisher("all", Codec.text()).open();
              transaction.setName("Shop.place");
              for (int i = 0; i < 2; i++) {
                transaction.executeWithoutResult(
                    status -> {
                      single.publish("a");
                      single.publish("b");
                      async.publishAsync("c").join();
                      all.publishAll(List.of("d"));
                    });
              }
            });

    assertThat(warnings)
        .allSatisfy(each -> assertThat(each).contains("WARN", "Shop.place", "Outbox"));
    assertThat(warnings)
        .map(each -> each.split("'", -1)[1])
        .containsExactly("single", "async", "all");
  }

  @Test
  void otherCalls_causeNone() {
    List<String> warnings =
        warningsOf(
            (messaging, transaction) -> {
              var plain = messaging.publisher("plain", Codec.text()).open();
              var audit = messaging.publisher("audit", Codec.text()).bestEffort(true).open();
              var suspending = new TransactionTemplate(transaction.getTransactionManager());
              suspending.setPropagationBehavior(TransactionDefinition.PROPAGATION_NOT_SUPPORTED);

              plain.publish("outside");
              transaction.executeWithoutResult(
                  status -> {
                    audit.publish("best effort");
                    suspending.executeWithoutResult(inner -> plain.publish("suspended"));
                    Setups.afterCommit(() -> plain.publish("after the commit"));
                    TransactionSynchronizationManager.registerSynchronization(
                        new TransactionSynchronization() {
                          @Override
                          public void afterCompletion(int outcome) {
                            transaction.executeWithoutResult(
                                joined -> plain.publish("in a service after the commit"));
                          }
                        });
                  });
              transaction.setReadOnly(true);
              transaction.executeWithoutResult(status -> plain.publish("read-only"));
            });

    assertThat(warnings).isEmpty();
  }
}
