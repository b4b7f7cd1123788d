package io.floatvalve.jdbc;

import static io.floatvalve.testkit.Eventually.eventually;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.time.Duration;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A latency log names the relay's publisher, so that a report can join findings and latencies. */
final class LatencyLogTest extends OutboxFixture {
  @TempDir Path folder;

  LatencyLogTest() {
    super(null);
  }

  @Test
  void failingRow_isLoggedForItsPublisher() throws Exception {
    var refunds = outbox.open(messaging.publisher("refunds").name("repayments"));
    nack(value -> true);
    outbox.inTransaction(connection -> refunds.publish(connection, new byte[1]));

    awaitLogged("outbox-failing publisher=repayments ");
  }

  @Test
  void outageOfTheDatabase_isLoggedForEachPublisher() {
    var unused = publisher(outbox, "refunds");
    database.down = true;

    awaitLogged("outbox-database publisher=orders ");
    awaitLogged("outbox-database publisher=refunds ");
  }

  @Test
  void shortWaitInTheTable_isLogged() throws Exception {
    startLog();
    try (Connection connection = database.begin()) {
      orders.publish(connection, "a:1");
      TestDatabase.execute(connection, "update floatvalve_outbox set created = created - 10000000");
      connection.commit();
    }

    awaitLogged("outbox-waited publisher=orders ");
  }

  private void startLog() {
    messaging.logLatencies(folder, Duration.ofMillis(50), 1 << 24);
  }

  private void awaitLogged(String finding) {
    startLog();
    eventually().until(() -> isLogged("#[Finding: " + finding));
  }

  private boolean isLogged(String text) throws IOException {
    try (Stream<Path> files = Files.list(folder)) {
      for (Path each : files.toList()) {
        if (Files.readString(each).contains(text)) {
          return true;
        }
      }
    }
    return false;
  }
}
