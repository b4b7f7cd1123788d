package io.floatvalve.testkit;

import static io.floatvalve.testkit.Eventually.eventually;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.DriverManager;
import java.sql.SQLException;

/**
 * A private PgBouncer in transaction mode, which keeps running while its server is away. {@code
 * testing/bin/install-pgbouncer} installs it.
 */
public final class PgBouncer implements AutoCloseable {
  private final int port = FreePorts.find(1).get(0);
  private final Path folder = Files.createTempDirectory("floatvalve-pgbouncer-");
  private final OwnedProcesses processes = new OwnedProcesses(RabbitNode.scratch(), folder);

  private PgBouncer() throws IOException {}

  /** Returns when it passes connections on to this PostgreSQL. */
  public static PgBouncer start(DatabaseNode server) throws IOException {
    PgBouncer bouncer = new PgBouncer();
    try {
      bouncer.launch(server.port());
      return bouncer;
    } catch (IOException | RuntimeException e) {
      bouncer.close();
      throw e;
    }
  }

  private void launch(int serverPort) throws IOException {
    String text =
        """
        [databases]
        * = host=127.0.0.1 port=%s user=root
        [pgbouncer]
        listen_addr = 127.0.0.1
        listen_port = %s
        unix_socket_dir =
        auth_type = any
        pool_mode = transaction
        server_round_robin = 1
        server_login_retry = 1
        ignore_startup_parameters = extra_float_digits
        """
            .formatted(serverPort, port);
    // It refuses to run as root.
    String user = "root".equals(System.getProperty("user.name")) ? "user = nobody\n" : "";
    Path settings = Files.writeString(folder.resolve("ini"), text + user);
    Process process =
        new ProcessBuilder("/usr/sbin/pgbouncer", settings.toString())
            .redirectErrorStream(true)
            .redirectOutput(folder.resolve("log").toFile())
            .start();
    processes.add(process.toHandle());
    eventually().until(() -> !process.isAlive() || acceptsConnections());
    if (!process.isAlive()) {
      throw new IOException(
          "PgBouncer has not started: " + Files.readString(folder.resolve("log")));
    }
  }

  private boolean acceptsConnections() {
    try (var connection = DriverManager.getConnection(url("postgres"))) {
      return !connection.isClosed();
    } catch (SQLException e) {
      return false;
    }
  }

  /** Returns a JDBC URL with the user. Before 1.21, PgBouncer cannot keep prepared statements. */
  public String url(String database) {
    return "jdbc:postgresql://127.0.0.1:" + port + "/" + database + "?user=root&prepareThreshold=0";
  }

  @Override
  public void close() throws IOException {
    processes.kill();
    processes.deleteFile();
    Files.deleteIfExists(folder.resolve("ini"));
    Files.deleteIfExists(folder.resolve("log"));
    Files.delete(folder);
  }
}
