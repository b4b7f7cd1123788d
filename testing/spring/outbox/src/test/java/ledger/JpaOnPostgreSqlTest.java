package ledger;

import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.floatvalve.jdbc.Outbox;
import io.floatvalve.testkit.DatabaseNode;
import io.floatvalve.testkit.DatabaseProduct;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.sql.SQLException;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.jdbc.BadSqlGrammarException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.test.context.DynamicPropertyRegistry;
import org.springframework.test.context.DynamicPropertySource;

@Tag("slow")
class JpaOnPostgreSqlTest extends JpaTest {
  private static DatabaseNode server;

  @BeforeAll
  static void startServer() throws IOException {
    assumeTrue(new File("/usr/lib/postgresql").exists(), "run testing/bin/install-postgresql");
    server = DatabaseNode.start(DatabaseProduct.POSTGRESQL);
    Runtime.getRuntime().addShutdownHook(new Thread(JpaOnPostgreSqlTest::stopServer));
  }

  @DynamicPropertySource
  static void useServer(DynamicPropertyRegistry properties) {
    properties.add("spring.datasource.url", () -> server.url("postgres?user=root"));
    properties.add("floatvalve.jdbc.initialize-schema", () -> "always");
  }

  /** Not in an {@code @AfterAll}, because the application closes after that. */
  private static void stopServer() {
    try {
      server.close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Test
  void caughtErrorThatHasEndedTheTransaction_isRetried() {
    atTheFirstCall(
        delivery ->
            assertThatThrownBy(() -> new JdbcTemplate(dataSource).execute("select no_such_column"))
                .isInstanceOf(BadSqlGrammarException.class));

    send("payments", "a");

    assertBookedAtTheSecondCall();
  }

  @Test
  void inTransaction_throwsIfACaughtErrorHasEndedTheTransaction() {
    Outbox.Work<RuntimeException> work =
        connection -> {
          receipts.publish("a");
          assertThatThrownBy(() -> new JdbcTemplate(dataSource).execute("select no_such_column"))
              .isInstanceOf(BadSqlGrammarException.class);
        };

    assertThatThrownBy(() -> outbox.inTransaction(work)).isInstanceOf(SQLException.class);
  }
}
