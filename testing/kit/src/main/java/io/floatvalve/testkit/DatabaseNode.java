package io.floatvalve.testkit;

import static io.floatvalve.testkit.Eventually.eventually;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/**
 * A private database server on a free port of 127.0.0.1. Its JDBC driver must be on the class path.
 * If this JVM is killed, the next JVM that starts a server or a broker ends it.
 */
public final class DatabaseNode implements AutoCloseable {

  /** The servers refuse to run as root, so root runs them as this user. */
  private static final String USER = "nobody";

  private static final boolean IS_ROOT = "root".equals(System.getProperty("user.name"));

  private final DatabaseProduct product;
  private final int port = FreePorts.find(1).get(0);
  private final Path folder = Files.createTempDirectory("floatvalve-database-");
  private final OwnedProcesses processes;

  private DatabaseNode(DatabaseProduct product) throws IOException {
    this.product = product;
    Path scratch = RabbitNode.scratch();
    OwnedProcesses.killOrphans(scratch);
    processes = new OwnedProcesses(scratch, folder);
    if (IS_ROOT) {
      Files.setOwner(
          folder,
          folder.getFileSystem().getUserPrincipalLookupService().lookupPrincipalByName(USER));
    }
  }

  /** Starts a server without data, and returns when it accepts connections. */
  public static DatabaseNode start(DatabaseProduct product) throws IOException {
    DatabaseNode node = new DatabaseNode(product);
    try {
      ChildProcesses.awaitEnd(node.launch(product.createCommand(node.folder.resolve("data"))));
      node.restart();
      return node;
    } catch (IOException | RuntimeException e) {
      node.close();
      throw e;
    }
  }

  /** Returns the port, which stays the same after a restart. */
  public int port() {
    return port;
  }

  /** Returns the JDBC URL of a database on this server. The user {@code root} has no password. */
  public String url(String database) {
    return "jdbc:"
        + product.name().toLowerCase(Locale.ROOT)
        + "://127.0.0.1:"
        + port
        + "/"
        + database;
  }

  /** Connects as the administrator. */
  public Connection connect() throws SQLException {
    String database = product == DatabaseProduct.POSTGRESQL ? "postgres" : "mysql";
    return DriverManager.getConnection(url(database), "root", "");
  }

  /** Stops the server as its service would: it ends the sessions, and keeps the data. */
  public void stop() throws IOException {
    // After SIGTERM, PostgreSQL would wait until its clients have disconnected.
    signal(product == DatabaseProduct.POSTGRESQL ? "INT" : "TERM", processes.alive());
    eventually().until(() -> processes.alive().findAny().isEmpty());
  }

  /** Kills all processes of the server with SIGKILL. What was committed survives. */
  public void kill() throws IOException {
    pause(); // or PostgreSQL could start a process that the kill would miss
    processes.kill();
  }

  /** Starts the stopped server, and returns when it accepts connections. */
  public void restart() throws IOException {
    Process server = launch(product.startCommand(folder.resolve("data"), port));
    eventually().until(() -> !server.isAlive() || acceptsConnections());
    if (!server.isAlive()) {
      throw new IOException(product + " has not started: " + Files.readString(log()));
    }
  }

  /** Suspends all processes of the server. Its connections stay open. */
  public void pause() throws IOException {
    // The main process is stopped first, so that it starts no further ones.
    processes.alive().forEach(process -> ChildProcesses.suspend(process.pid()));
    signal("STOP", processes.alive().flatMap(ProcessHandle::descendants));
  }

  /** Resumes a paused server. */
  public void resume() throws IOException {
    signal("CONT", processes.alive().flatMap(ProcessHandle::descendants));
    signal("CONT", processes.alive());
  }

  /** Stops the server, and deletes its data. */
  @Override
  public void close() throws IOException {
    resume();
    stop(); // a killed PostgreSQL would leave its shared memory behind
    processes.deleteFile();
    try (Stream<Path> files = Files.walk(folder)) {
      files.sorted(Comparator.reverseOrder()).forEach(file -> file.toFile().delete());
    }
  }

  private boolean acceptsConnections() {
    try (Connection connection = connect()) {
      return !connection.isClosed();
    } catch (SQLException e) {
      return false;
    }
  }

  private Process launch(List<String> command) throws IOException {
    List<String> line = new ArrayList<>();
    // Only MySQL accepts root, and its program is in the home folder.
    if (IS_ROOT && product != DatabaseProduct.MYSQL) {
      line.addAll(List.of("setpriv", "--reuid=" + USER, "--regid=nogroup", "--clear-groups"));
    }
    line.addAll(command);
    Process process =
        new ProcessBuilder(line)
            .directory(folder.toFile())
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.appendTo(log().toFile()))
            .start();
    processes.add(process.toHandle());
    return process;
  }

  private Path log() {
    return folder.resolve("log");
  }

  private static void signal(String name, Stream<ProcessHandle> targets) throws IOException {
    List<String> line = new ArrayList<>(List.of("sh", "-c", "kill -" + name + " \"$@\"", "sh"));
    targets.forEach(process -> line.add(String.valueOf(process.pid())));
    ChildProcesses.awaitEnd(new ProcessBuilder(line).start());
  }
}
