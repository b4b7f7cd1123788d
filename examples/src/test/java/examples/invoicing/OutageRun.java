package examples.invoicing;

import static io.floatvalve.testkit.Eventually.eventually;

import io.floatvalve.DeadLetter;
import io.floatvalve.Messaging;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.DatabaseNode;
import io.floatvalve.testkit.DatabaseProduct;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** Runs the example service under steady load, and stops its database for a while. */
final class OutageRun {
  private static final String WAIT = "extract(epoch FROM stored_at - ordered_at)";

  record Result(long orders, long invoices, List<DeadLetter> deadLetters) {}

  private OutageRun() {}

  /** The arguments are "rabbitmq" or "pulsar", and the folder for the logs. */
  public static void main(String[] args) throws Exception {
    Duration phase = Duration.ofSeconds(15);
    System.out.println("Starting the broker, PostgreSQL and the service.");
    if (args[0].equals("pulsar")) {
      try (PulsarNode node = PulsarNode.start()) {
        run(node.serviceUrl(), Path.of(args[1]), phase);
      }
    } else {
      try (RabbitNode node = RabbitNode.start()) {
        run(node.uri(), Path.of(args[1]), phase);
      }
    }
  }

  /** The load runs for one phase before the outage, one during it, and one after it. */
  static Result run(String uri, Path folder, Duration phase) throws Exception {
    try (DatabaseNode database = DatabaseNode.start(DatabaseProduct.POSTGRESQL);
        ServiceProcess service = new ServiceProcess(uri, database, folder);
        Messaging shop =
            uri.startsWith("pulsar") ? PulsarMessaging.create(uri) : RabbitMessaging.create(uri)) {
      service.awaitHealth("UP");
      System.out.println("The service explains what it does at " + service.url("/explain"));
      long orders;
      try (SteadyOrders load = new SteadyOrders(shop)) {
        System.out.printf(
            "Publishing %d orders a second. %d of all orders are invalid.%n",
            SteadyOrders.PER_SECOND, SteadyOrders.INVALID.size());
        Thread.sleep(phase.toMillis());
        causeOutage(database, service, phase);
        Thread.sleep(phase.toMillis());
        orders = load.finish();
      }
      Result result =
          eventually()
              .atMost(Duration.ofMinutes(2))
              .pollInterval(Duration.ofSeconds(1))
              .until(
                  () -> new Result(orders, (long) query(database, "count(*)"), deadLetters(shop)),
                  now -> now.invoices() + now.deadLetters().size() >= orders);
      service.stop();
      print(result, database);
      return result;
    }
  }

  private static void causeOutage(DatabaseNode database, ServiceProcess service, Duration length)
      throws IOException, InterruptedException {
    database.stop();
    System.out.printf("PostgreSQL is stopped for %d s.%n", length.toSeconds());
    Thread.sleep(length.toMillis());
    System.out.println("The health endpoint says: " + service.awaitHealth("backing-off"));
    database.restart();
    System.out.println("PostgreSQL runs again.");
  }

  private static List<DeadLetter> deadLetters(Messaging messaging) {
    List<DeadLetter> letters = new ArrayList<>();
    messaging.deadLetters("invoicing.dead").subscription("invoices").forEach(letters::add);
    return letters;
  }

  private static void print(Result result, DatabaseNode database) throws SQLException {
    System.out.printf(
        "The service has stopped. %d orders became %d invoices and %d dead letters:%n",
        result.orders(), result.invoices(), result.deadLetters().size());
    result
        .deadLetters()
        .forEach(each -> System.out.println("  " + each.reason().lines().findFirst().orElse("")));
    System.out.printf(
        "By the timestamps in the database, 99 %% of the orders were stored within %.1f s, and all within %.1f s.%n%n",
        query(database, "percentile_disc(0.99) WITHIN GROUP (ORDER BY " + WAIT + ")"),
        query(database, "max(" + WAIT + ")"));
  }

  private static double query(DatabaseNode database, String aggregate) throws SQLException {
    try (var connection = database.connect();
        var statement = connection.createStatement();
        var row = statement.executeQuery("SELECT " + aggregate + " FROM invoices")) {
      row.next();
      return row.getDouble(1);
    }
  }
}
