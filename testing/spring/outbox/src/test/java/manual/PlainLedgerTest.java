package manual;

import static org.assertj.core.api.Assertions.assertThat;

import com.zaxxer.hikari.HikariDataSource;
import io.floatvalve.Message;
import io.floatvalve.Outages;
import io.floatvalve.jackson.JsonCodec;
import io.floatvalve.jdbc.Outbox;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.rabbitmq.RabbitQueue;
import io.floatvalve.test.InMemoryRabbitMessaging;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.util.UUID;
import java.util.regex.Pattern;
import javax.sql.DataSource;
import org.junit.jupiter.api.Test;
import org.springframework.jdbc.core.JdbcTemplate;

/** Runs the code of the manual for plain Java. */
final class PlainLedgerTest {
  @Test
  void payment_isBooked() throws SQLException {
    try (var dataSource = new HikariDataSource();
        var messaging = InMemoryRabbitMessaging.create()) {
      dataSource.setJdbcUrl("jdbc:h2:mem:" + UUID.randomUUID());
      var database = new JdbcTemplate(dataSource);
      database.execute(Tables.SCRIPT);

      run(dataSource, messaging, new Payment("ada", 500));
      messaging.awaitIdle();

      assertThat(database.queryForObject("select cents from payments", Integer.class))
          .isEqualTo(500);
      assertThat(database.queryForObject("select balance from accounts", Integer.class))
          .isEqualTo(500);
    }
  }

  private static void run(DataSource dataSource, RabbitMessaging messaging, Payment payment)
      throws SQLException {
    Outbox.createTables(dataSource); // or add the script to your migrations
    var outbox = Outbox.create(dataSource, messaging); // closes with messaging
    var json = JsonCodec.of(Payment.class);
    messaging.declare(RabbitQueue.quorum("payments").singleActiveConsumer());
    var payments = outbox.open(messaging.publisher("payments", json).keyedBy(Payment::account));

    outbox.inTransaction(
        connection -> {
          insert(connection, payment);
          payments.publish(connection, payment);
        });

    messaging
        .consumer("payments", json)
        .orderedBy(Message::key)
        .backOffOn(Outages.database())
        .start(outbox.inbox((delivery, connection) -> book(connection, delivery.value())));
  }

  private static void insert(Connection connection, Payment payment) throws SQLException {
    execute(connection, "insert into payments (cents, account) values (?, ?)", payment);
  }

  private static void book(Connection connection, Payment payment) throws SQLException {
    execute(connection, "update accounts set balance = balance + ? where id = ?", payment);
  }

  private static void execute(Connection connection, String sql, Payment payment)
      throws SQLException {
    try (PreparedStatement statement = connection.prepareStatement(sql)) {
      statement.setLong(1, payment.cents());
      statement.setString(2, payment.account());
      statement.executeUpdate();
    }
  }

  @Test
  void page_showsTheTestedCode() throws IOException {
    String page = Files.readString(Path.of("../../../../docs/outbox.md"));

    assertThat(testedBlocksOf(page)).isEqualTo(page.split("```java", -1).length - 1).isPositive();
  }

  @Test
  void readme_showsTheTestedCode() throws IOException {
    assertThat(testedBlocksOf(Files.readString(Path.of("../../../../README.md")))).isEqualTo(2);
  }

  /** Fails unless each block that names a file is a part of it. */
  private static int testedBlocksOf(String page) throws IOException {
    var blocks =
        Pattern.compile("(?s)<!-- (\\S+) -->\n```java\n(.*?)```").matcher(page).results().toList();
    for (var block : blocks) {
      assertThat(Files.readString(Path.of("../src/test/java", block.group(1))))
          .containsIgnoringWhitespaces(block.group(2));
    }
    return blocks.size();
  }
}
