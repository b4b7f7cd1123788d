package io.floatvalve.faults.books;

import com.zaxxer.hikari.HikariDataSource;
import io.floatvalve.faults.broker.Broker;
import io.floatvalve.faults.broker.BrokerType;
import io.floatvalve.faults.broker.PulsarBroker;
import io.floatvalve.faults.broker.RabbitBroker;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.run.Draw;
import io.floatvalve.faults.run.Scenario;
import io.floatvalve.jdbc.Outbox;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.rabbitmq.RabbitQueue;
import io.floatvalve.testkit.DatabaseNode;
import io.floatvalve.testkit.DatabaseProduct;
import io.floatvalve.testkit.PgBouncer;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;

/**
 * Three instances of a {@link Bank} publish payments through the outbox. An inbox handler books
 * each payment and publishes a receipt, which a second inbox handler files. Meanwhile, the
 * instances, the broker and the database are killed, stopped and frozen.
 *
 * <p>The database is the truth. Each committed payment and receipt must be handled once, after its
 * commit, and in the order of its account. Nothing is excused.
 */
public final class BooksScenario extends Scenario {
  /** Where the books are kept. The episodes take turns. */
  public enum Database {
    POSTGRESQL(DatabaseProduct.POSTGRESQL),
    MARIADB(DatabaseProduct.MARIADB),
    MYSQL(DatabaseProduct.MYSQL),
    PGBOUNCER(DatabaseProduct.POSTGRESQL);

    private final DatabaseProduct product;

    Database(DatabaseProduct product) {
      this.product = product;
    }
  }

  private final List<Database> databases;
  private final Map<DatabaseProduct, DatabaseNode> nodes = new EnumMap<>(DatabaseProduct.class);
  private final Broker broker;
  private final Server brokerServer;

  /** Starts a broker. Each database starts when an episode first needs it. */
  public BooksScenario(BrokerType type, List<Database> databases) {
    this.databases = List.copyOf(databases);
    if (type == BrokerType.RABBIT) {
      RabbitBroker rabbit = own(RabbitBroker.start(1));
      RabbitNode node = rabbit.node();
      broker = rabbit;
      brokerServer =
          new Server("broker", node::kill, node::stop, node::restart, node::pause, node::resume);
    } else {
      PulsarBroker pulsar = own(PulsarBroker.start());
      PulsarNode node = pulsar.node;
      broker = pulsar;
      brokerServer =
          new Server("broker", node::kill, node::stop, node::restart, node::pause, node::resume);
    }
  }

  @Override
  public void runEpisode(String name, Draw draw, Ledger ledger) throws Exception {
    ledger.allowEmpty(); // the books count the messages
    Database database = databases.get(Math.floorMod(draw.episode - 1, databases.size()));
    DatabaseNode node = node(draw.oneOf("books", List.of(database)).product);
    String schema = name.replace('-', '_');
    String url = createBooks(node, schema);
    createQueues(name, draw);
    String batches = draw.oneOf("batches", List.of(Bank.PAYMENTS, Bank.RECEIPTS));
    Path scratch = Path.of(System.getProperty("floatvalve.scratch", "target"));
    Path logs = Files.createDirectories(scratch.resolve("books/" + draw.seed + "-" + name));
    var server =
        new Server("database", node::kill, node::stop, node::restart, node::pause, node::resume);
    try (var bouncer = database == Database.PGBOUNCER ? PgBouncer.start(node) : null) {
      String used = bouncer == null ? url : bouncer.url(schema);
      try (var instances = new Instances(logs, ledger, broker.address(), used, name, batches)) {
        new BooksEpisode(instances, url, ledger).run(draw, List.of(brokerServer, server));
      }
    }
  }

  private DatabaseNode node(DatabaseProduct product) throws IOException {
    DatabaseNode node = nodes.get(product);
    if (node == null) {
      node = DatabaseNode.start(product);
      nodes.put(product, node);
    }
    return node;
  }

  /** Returns the URL of a new database with all tables. */
  private static String createBooks(DatabaseNode node, String name) throws SQLException {
    try (Connection connection = node.connect();
        Statement statement = connection.createStatement()) {
      statement.execute("create database " + name);
    }
    try (HikariDataSource pool = new HikariDataSource()) {
      pool.setJdbcUrl(node.url(name) + "?user=root");
      pool.setMinimumIdle(0);
      Outbox.createTables(pool);
      try (Connection connection = pool.getConnection()) {
        for (Book each : Book.values()) {
          each.create(connection);
        }
      }
      return pool.getJdbcUrl();
    }
  }

  private void createQueues(String prefix, Draw draw) {
    List<String> names = List.of(prefix + Bank.PAYMENTS, prefix + Bank.RECEIPTS);
    if (broker instanceof PulsarBroker pulsar) {
      int partitions = draw.oneOf("partitions", List.of(0, 3));
      names.forEach(name -> pulsar.createTopic(name, partitions));
    } else if (broker instanceof RabbitBroker rabbit) {
      // A full queue rejects one message and takes the next, which a lost connection never does.
      int limit = draw.oneOf("max-length", List.of(20, 1_000_000));
      try (RabbitMessaging messaging = rabbit.connect()) {
        for (String name : names) {
          messaging.declare(
              RabbitQueue.quorum(name)
                  .singleActiveConsumer()
                  .argument("x-max-length", limit)
                  .argument("x-overflow", "reject-publish"));
        }
      }
      rabbit.node().syncDeclarations();
    }
  }

  @Override
  public void close() {
    try {
      for (DatabaseNode each : nodes.values()) {
        each.close();
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } finally {
      super.close();
    }
  }
}
